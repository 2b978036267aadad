/**
 * The only module that imports AWS's SDK. The build makes it a separate bundle, `s3-client.program.js`, so
 * it must be imported dynamically and must not import other modules of this repository.
 */
import * as fs from 'node:fs';
import { S3Client } from '@aws-sdk/client-s3';

export {
  AbortMultipartUploadCommand,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsCommand,
  ListObjectsV2Command,
  type ListObjectsV2CommandOutput,
  PutObjectCommand,
  type S3Client,
  UploadPartCommand,
} from '@aws-sdk/client-s3';

const REGION_DEFAULT = 'us-east-1';

interface ClientOptions {
  readonly endpoint: string | null;
  readonly region: string | null;
  readonly pathStyle: boolean;
}

/** The SDK reads credentials, and the options that are null, from AWS's standard variables and files. */
export async function createClient(options: ClientOptions): Promise<S3Client> {
  const { env } = process;
  // The warning is about future releases of the SDK, which an operator cannot act on.
  env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED ??= 'true';
  const region = options.region ?? (env.AWS_REGION || env.AWS_DEFAULT_REGION || null);
  return new S3Client({
    region: region ?? (await profileRegion()),
    followRegionRedirects: true,
    ...(options.endpoint !== null && { endpoint: options.endpoint }),
    forcePathStyle: options.pathStyle,
    maxAttempts: 1,
    // The client passes this to its credential providers, so that a refresh reads their files again.
    ...({ ignoreCache: true } as object),
    // Objects have their own checksums, and many S3-compatible servers reject the SDK's.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    // Unlike AWS's other SDKs, this one ignores AWS_CA_BUNDLE.
    ...(env.AWS_CA_BUNDLE && {
      requestHandler: { httpsAgent: { ca: fs.readFileSync(env.AWS_CA_BUNDLE) } },
    }),
  });
}

function profileRegion(): Promise<string> {
  return new S3Client({}).config.region().catch(() => REGION_DEFAULT);
}

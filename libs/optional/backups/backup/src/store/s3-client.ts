/**
 * The only module that imports AWS's SDK. The build makes it a separate bundle, `s3-client.program.js`, so
 * it must be imported dynamically and must not import other modules of this repository.
 */
import { type SecureContext, createSecureContext } from 'node:tls';
import { S3Client } from '@aws-sdk/client-s3';
import { HttpsProxyAgent } from 'https-proxy-agent';

export {
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsCommand,
  ListObjectsV2Command,
  type ListObjectsV2CommandOutput,
  PutObjectCommand,
  type S3Client,
} from '@aws-sdk/client-s3';

const REGION_DEFAULT = 'us-east-1';

interface ClientOptions {
  readonly endpoint: string | null;
  readonly region: string | null;
  readonly pathStyle: boolean;
  readonly usesProxy: boolean;
  /** The CAs to trust, or undefined for those of Node.js. */
  readonly ca: Buffer | string[] | undefined;
}

/** The SDK reads credentials, and the options that are null, from AWS's standard variables and files. */
export async function createClient(options: ClientOptions): Promise<S3Client> {
  const { env } = process;
  // The warning is about future releases of the SDK, which an operator cannot act on.
  env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED ??= 'true';
  const region = options.region ?? (env.AWS_REGION || env.AWS_DEFAULT_REGION || null);
  // With `ca` instead, every connection would parse all certificates again.
  const secureContext = createSecureContext({ ca: options.ca });
  // Unlike AWS's other SDKs, this one ignores HTTPS_PROXY.
  const proxy = options.usesProxy ? proxyAgent(secureContext) : null;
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
    requestHandler:
      proxy === null ? { httpsAgent: { secureContext } } : { httpAgent: proxy, httpsAgent: proxy },
  });
}

/** Tunnels every request with CONNECT, so that the proxy cannot alter a signed request. */
function proxyAgent(secureContext: SecureContext): HttpsProxyAgent<string> {
  const url = process.env.HTTPS_PROXY || process.env.https_proxy || '';
  if (!/^https?:\/\//.test(url))
    throw new Error('proxy=true requires an http(s) URL in HTTPS_PROXY');
  const agent = new HttpsProxyAgent(url, { keepAlive: true, secureContext });
  // The constructor's options apply only to the connection to the proxy.
  const connect = agent.connect.bind(agent);
  agent.connect = (request, target) => connect(request, Object.assign(target, { secureContext }));
  return agent;
}

function profileRegion(): Promise<string> {
  return new S3Client({}).config.region().catch(() => REGION_DEFAULT);
}

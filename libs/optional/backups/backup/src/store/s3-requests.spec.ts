import { S3Requests } from './s3-requests.js';
import { type S3Location, parseStoreUrl } from './store-url.js';

afterEach(() => void jest.restoreAllMocks());

const REFUSED = Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });
const BOTH = {
  AWS_ENDPOINT_URL_S3: 'http://s3.example:1',
  AWS_ENDPOINT_URL: 'http://all.example:2',
};

test.each([
  ['', BOTH, 'at http://s3.example:1 is running, or correct AWS_ENDPOINT_URL_S3', true],
  [
    '',
    { ...BOTH, AWS_ENDPOINT_URL_S3: '' },
    'at http://all.example:2 is running, or correct AWS_ENDPOINT_URL',
    true,
  ],
  [
    '?endpoint=https://user:secret@url.example:3&path-style=false',
    BOTH,
    "at https://url.example:3 is running, or correct the backup URL's endpoint option",
    false,
  ],
  ['', {}, 'is reachable, or set its URL in AWS_ENDPOINT_URL_S3', false],
])(
  'explains a refused connection with options %j and %j',
  async (query, env, advice, pathStyle) => {
    jest.replaceProperty(process, 'env', env);
    const requests = new S3Requests(parseStoreUrl(`s3://backups/prod${query}`) as S3Location);
    const request = { action: 'read', name: 'archive', attempts: 1 };
    await expect(requests.send(request, () => Promise.reject(REFUSED))).rejects.toMatchObject({
      message: `cannot read s3://backups/prod/archive: ${REFUSED.message}; check that the S3 server ${advice}`,
    });
    const config = await requests.send(request, async (client) => client.config);
    expect(config.forcePathStyle).toBe(pathStyle);
    requests.close();
  },
);

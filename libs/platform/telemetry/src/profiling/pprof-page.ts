/**
 * Serves `/debug/pprof/` (`--enable-pprof`) with the paths that Go's tools expect:
 * `profile?seconds=30` for CPU and `heap` for memory.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { encodeProfile } from './pprof-encode.js';
import { Profiler } from './profiler.js';

const ROOT = '/debug/pprof/';
const SECONDS_DEFAULT = 30;
const SECONDS_MAX = 600;

const INDEX = `Available profiles (open with go tool pprof URL):
  ${ROOT}profile?seconds=N   CPU profile of the next N seconds (default ${SECONDS_DEFAULT})
  ${ROOT}heap                memory profile of the JavaScript heap
  ${ROOT}cmdline             command line of this process
`;

/** The handler returns false for a path outside `/debug/pprof/`. */
export function pprofPage(): (
  request: IncomingMessage,
  response: ServerResponse,
  path: string,
) => boolean {
  const profiler = new Profiler();
  return (request, response, path) => {
    if (!path.startsWith(ROOT) && path !== ROOT.slice(0, -1)) return false;
    const page = path.slice(ROOT.length);
    serve(profiler, page, request, response).catch((error: unknown) => {
      sendText(response, 500, `${(error as Error).message}\n`);
    });
    return true;
  };
}

async function serve(
  profiler: Profiler,
  page: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  switch (page) {
    case '':
      return sendText(response, 200, INDEX);
    case 'cmdline':
      return sendText(response, 200, process.argv.join('\0'));
    case 'heap':
      return sendProfile(response, page, encodeProfile(await profiler.heap()));
    case 'profile': {
      const query = new URLSearchParams((request.url ?? '').split('?')[1] ?? '');
      const seconds = Number(query.get('seconds') ?? SECONDS_DEFAULT);
      if (!(seconds > 0 && seconds <= SECONDS_MAX)) {
        return sendText(
          response,
          400,
          `seconds must be a positive number, at most ${SECONDS_MAX}\n`,
        );
      }
      const gone = new Promise<void>((done) => response.once('close', done));
      const profile = await profiler.cpu(seconds * 1_000, gone);
      if (profile === null) return sendText(response, 500, 'cpu profiling already in use\n');
      return sendProfile(response, page, encodeProfile(profile));
    }
    default:
      return sendText(response, 404, `no such profile: ${page}\n\n${INDEX}`);
  }
}

function sendProfile(response: ServerResponse, name: string, body: Buffer): void {
  response.setHeader('Content-Type', 'application/octet-stream');
  response.setHeader('Content-Disposition', `attachment; filename="${name}"`);
  response.setHeader('Content-Length', body.length);
  response.end(body);
}

function sendText(response: ServerResponse, status: number, text: string): void {
  response.statusCode = status;
  response.setHeader('Content-Type', 'text/plain; charset=utf-8');
  response.setHeader('Content-Length', Buffer.byteLength(text));
  response.end(text);
}

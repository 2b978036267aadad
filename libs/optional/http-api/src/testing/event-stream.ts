/** A client of `/api/events` that applies the events as the developer guide describes. */
import type { IncomingMessage } from 'node:http';

export interface ServerEvent {
  readonly type: string;
  readonly id: string | undefined;
  readonly data: { key?: string; value?: string; revision?: number; code?: string };
}

export class EventStream {
  readonly response: IncomingMessage;
  readonly events: ServerEvent[] = [];
  /** The keys at the last `sync`. */
  state: Record<string, string>;
  lastId = '';
  isEnded = false;
  #draft: Record<string, string>;
  #text = '';

  constructor(response: IncomingMessage, state: Record<string, string> = {}) {
    this.response = response;
    this.state = state;
    this.#draft = { ...state };
    response.setEncoding('utf8').on('data', (chunk: string) => {
      const blocks = (this.#text + chunk).split('\n\n');
      this.#text = blocks.pop() ?? '';
      for (const block of blocks) this.#apply(block);
    });
    response.on('error', () => undefined).on('close', () => (this.isEnded = true));
  }

  /** The event types, without heartbeats. */
  get types(): string {
    return this.events.flatMap(({ type }) => (type === 'heartbeat' ? [] : type)).join(' ');
  }

  #apply(block: string): void {
    const [, type = block, id, json = '{}'] =
      /^event: (\w+)\n(?:id: (.*)\n)?data: (.*)$/.exec(block) ?? [];
    const data = JSON.parse(json) as ServerEvent['data'];
    this.events.push({ type, id, data });
    this.lastId = id ?? this.lastId;
    if (type === 'reset') this.#draft = {};
    else if (type === 'put') this.#draft[data.key ?? ''] = data.value ?? '';
    else if (type === 'delete') delete this.#draft[data.key ?? ''];
    else if (type === 'sync') this.state = { ...this.#draft };
  }
}

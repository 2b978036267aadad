/**
 * The output of `endpoint health`, `status` and `hashkv`: one row per endpoint, in etcdctl's
 * formats.
 */
import { formatBytes, hexId } from '@conclave/base';
import { HashKVResponse, StatusResponse } from '@conclave/wire';
import { headerFields } from '../../shared/print/fields.js';
import { goQuote } from '../../shared/print/go-format.js';
import { messageJson } from '../../shared/print/json.js';
import { PrintBuffer } from '../../shared/print/print-buffer.js';
import { rowLines } from '../../shared/print/table.js';
import type { EtcdctlContext } from '../../shared/subcommand/etcdctl-command.js';

export interface EndpointHealth {
  readonly endpoint: string;
  readonly health: boolean;
  readonly took: string;
  /** Empty if the endpoint is healthy. */
  readonly error: string;
}

export interface EndpointResponse<T> {
  readonly endpoint: string;
  readonly response: T;
}

/** How to print one kind of row in each format. */
interface ListFormats<T> {
  readonly headers: readonly string[];
  cells(row: T): readonly string[];
  json(row: T): string;
  fields(row: T, page: PrintBuffer): void;
}

export const STATUS_LIST: ListFormats<EndpointResponse<StatusResponse>> = {
  headers: [
    'ENDPOINT',
    'ID',
    'VERSION',
    'STORAGE VERSION',
    'DB SIZE',
    'IN USE',
    'PERCENTAGE NOT IN USE',
    'QUOTA',
    'IS LEADER',
    'IS LEARNER',
    'RAFT TERM',
    'RAFT INDEX',
    'RAFT APPLIED INDEX',
    'ERRORS',
    'DOWNGRADE TARGET VERSION',
    'DOWNGRADE ENABLED',
  ],
  cells: ({ endpoint, response }) => {
    const { dbSize, dbSizeInUse, header, downgradeInfo } = response;
    const inUse = dbSize === 0 ? 100 : Math.trunc((dbSizeInUse * 100) / dbSize);
    return [
      endpoint,
      hexId(header?.memberId ?? 0n),
      response.version,
      response.storageVersion,
      formatBytes(dbSize),
      formatBytes(dbSizeInUse),
      `${100 - inUse}%`,
      formatBytes(response.dbSizeQuota),
      String(response.leader === header?.memberId),
      ...[response.isLearner, response.raftTerm, response.raftIndex, response.raftAppliedIndex].map(
        String,
      ),
      response.errors.join(', '),
      downgradeInfo?.targetVersion ?? '',
      String(downgradeInfo?.enabled ?? false),
    ];
  },
  json: ({ endpoint, response }) =>
    `{"Endpoint":${JSON.stringify(endpoint)},"Status":${messageJson(StatusResponse.typeName, response)}}`,
  fields: ({ endpoint, response }, page) => {
    headerFields(response.header, page);
    const rows = [
      ['Version', goQuote(response.version)],
      ['StorageVersion', goQuote(response.storageVersion)],
      ['DBSize', response.dbSize],
      ['DBSizeInUse', response.dbSizeInUse],
      ['DBSizeQuota', response.dbSizeQuota],
      ['Leader', response.leader],
      ['IsLearner', response.isLearner],
      ['RaftIndex', response.raftIndex],
      ['RaftAppliedIndex', response.raftAppliedIndex],
      ['Errors', `[${response.errors.join(' ')}]`],
      ['Endpoint', goQuote(endpoint)],
      ['DowngradeTargetVersion', goQuote(response.downgradeInfo?.targetVersion ?? '')],
      ['DowngradeEnabled', response.downgradeInfo?.enabled ?? false],
    ];
    for (const [name, value] of rows) page.line(`"${name}" : ${value}`);
  },
};

export const HASH_LIST: ListFormats<EndpointResponse<HashKVResponse>> = {
  headers: ['ENDPOINT', 'HASH', 'HASH REVISION'],
  cells: ({ endpoint, response }) => [
    endpoint,
    String(response.hash),
    String(response.hashRevision),
  ],
  json: ({ endpoint, response }) =>
    `{"Endpoint":${JSON.stringify(endpoint)},"HashKV":${messageJson(HashKVResponse.typeName, response)}}`,
  fields: ({ endpoint, response }, page) => {
    headerFields(response.header, page);
    page.line(`"Endpoint" : ${goQuote(endpoint)}`);
    page.line(`"Hash" : ${response.hash}`);
    page.line(`"HashRevision" : ${response.hashRevision}`);
  },
};

const HEALTH: ListFormats<EndpointHealth> = {
  headers: ['ENDPOINT', 'HEALTH', 'TOOK', 'ERROR'],
  cells: ({ endpoint, health, took, error }) => [endpoint, String(health), took, error],
  json: ({ error, ...rest }) => JSON.stringify(error === '' ? rest : { ...rest, error }),
  fields: ({ endpoint, health, took, error }, page) => {
    page.line(`"Endpoint" : ${goQuote(endpoint)}`);
    page.line(`"Health" : ${health}`);
    page.line(`"Took" : ${took}`);
    page.line(`"Error" : ${error}`);
  },
};

export function showList<T>(
  formats: ListFormats<T>,
  rows: readonly T[],
  { printer, out }: EtcdctlContext,
): void {
  const page = new PrintBuffer(printer.hex, out);
  if (printer.format === 'json') {
    // Go encodes an empty (nil) slice as null.
    page.line(rows.length === 0 ? 'null' : `[${rows.map(formats.json).join(',')}]`);
  } else if (printer.format === 'fields') {
    for (const row of rows) {
      formats.fields(row, page);
      page.line('');
    }
  } else {
    for (const line of rowLines(printer.format, formats.headers, rows.map(formats.cells)))
      page.line(line);
  }
  page.end();
}

export function showHealth(rows: readonly EndpointHealth[], context: EtcdctlContext): void {
  if (context.printer.format !== 'simple') return showList(HEALTH, rows, context);
  for (const { endpoint, took, error } of rows) {
    if (error === '') {
      context.out.line(`${endpoint} is healthy: successfully committed proposal: took = ${took}`);
    } else {
      context.err.line(`${endpoint} is unhealthy: failed to commit proposal: ${error}`);
    }
  }
  context.out.flush();
  context.err.flush();
}

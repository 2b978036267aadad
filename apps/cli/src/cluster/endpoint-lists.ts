/**
 * The output of `endpoint health`, `status` and `hashkv`: one row per endpoint, in etcdctl's
 * formats.
 */
import { bytesText, hexId } from '@conclave/base';
import { HashKVResponse, StatusResponse } from '@conclave/wire';
import { headerFields } from '../print/fields.js';
import { goQuote } from '../print/go-quote.js';
import { messageJson } from '../print/json.js';
import { Page } from '../print/print-buffer.js';
import type { Form } from '../print/printer.js';
import { tableLines } from '../print/table.js';
import type { Place } from '../subcommand/etcdctl-command.js';

export interface Health {
  readonly endpoint: string;
  readonly health: boolean;
  readonly took: string;
  /** Empty if the endpoint is healthy. */
  readonly error: string;
}

export interface AnswerOf<T> {
  readonly endpoint: string;
  readonly answer: T;
}

/** How to print one kind of row in each format. */
interface ListForms<T> {
  readonly heads: readonly string[];
  cells(row: T): readonly string[];
  json(row: T): string;
  fields(row: T, page: Page): void;
}

function write<T>(forms: ListForms<T>, rows: readonly T[], form: Form, page: Page): void {
  switch (form) {
    case 'json':
      // Go encodes an empty (nil) slice as null.
      return page.line(rows.length === 0 ? 'null' : `[${rows.map(forms.json).join(',')}]`);
    case 'table':
      for (const line of tableLines(forms.heads, rows.map(forms.cells))) page.line(line);
      return;
    case 'fields':
      for (const row of rows) {
        forms.fields(row, page);
        page.line('');
      }
      return;
    default:
      for (const row of rows) page.line(forms.cells(row).join(', '));
  }
}

export const STATUS_LIST: ListForms<AnswerOf<StatusResponse>> = {
  heads: [
    ...['ENDPOINT', 'ID', 'VERSION', 'STORAGE VERSION', 'DB SIZE', 'IN USE'],
    ...['PERCENTAGE NOT IN USE', 'QUOTA', 'IS LEADER', 'IS LEARNER', 'RAFT TERM', 'RAFT INDEX'],
    ...['RAFT APPLIED INDEX', 'ERRORS', 'DOWNGRADE TARGET VERSION', 'DOWNGRADE ENABLED'],
  ],
  cells: ({ endpoint, answer }) => {
    const { dbSize, dbSizeInUse, header, downgradeInfo } = answer;
    const inUse = dbSize === 0 ? 100 : Math.trunc((dbSizeInUse * 100) / dbSize);
    return [
      ...[endpoint, hexId(header?.memberId ?? 0n), answer.version, answer.storageVersion],
      ...[bytesText(dbSize), bytesText(dbSizeInUse), `${100 - inUse}%`],
      ...[bytesText(answer.dbSizeQuota), String(answer.leader === header?.memberId)],
      ...[answer.isLearner, answer.raftTerm, answer.raftIndex, answer.raftAppliedIndex].map(String),
      ...[answer.errors.join(', '), downgradeInfo?.targetVersion ?? ''],
      String(downgradeInfo?.enabled ?? false),
    ];
  },
  json: ({ endpoint, answer }) =>
    `{"Endpoint":${JSON.stringify(endpoint)},"Status":${messageJson(StatusResponse.typeName, answer)}}`,
  fields: ({ endpoint, answer }, page) => {
    headerFields(answer.header, page);
    const rows: readonly (readonly [string, string | number | bigint | boolean])[] = [
      ['Version', goQuote(answer.version)],
      ['StorageVersion', goQuote(answer.storageVersion)],
      ['DBSize', answer.dbSize],
      ['DBSizeInUse', answer.dbSizeInUse],
      ['DBSizeQuota', answer.dbSizeQuota],
      ['Leader', answer.leader],
      ['IsLearner', answer.isLearner],
      ['RaftIndex', answer.raftIndex],
      ['RaftAppliedIndex', answer.raftAppliedIndex],
      ['Errors', `[${answer.errors.join(' ')}]`],
      ['Endpoint', goQuote(endpoint)],
      ['DowngradeTargetVersion', goQuote(answer.downgradeInfo?.targetVersion ?? '')],
      ['DowngradeEnabled', answer.downgradeInfo?.enabled ?? false],
    ];
    for (const [name, value] of rows) page.line(`"${name}" : ${value}`);
  },
};

export const HASH_LIST: ListForms<AnswerOf<HashKVResponse>> = {
  heads: ['ENDPOINT', 'HASH', 'HASH REVISION'],
  cells: ({ endpoint, answer }) => [endpoint, String(answer.hash), String(answer.hashRevision)],
  json: ({ endpoint, answer }) =>
    `{"Endpoint":${JSON.stringify(endpoint)},"HashKV":${messageJson(HashKVResponse.typeName, answer)}}`,
  fields: ({ endpoint, answer }, page) => {
    headerFields(answer.header, page);
    page.line(`"Endpoint" : ${goQuote(endpoint)}`);
    page.line(`"Hash" : ${answer.hash}`);
    page.line(`"HashRevision" : ${answer.hashRevision}`);
  },
};

const HEALTH: ListForms<Health> = {
  heads: ['ENDPOINT', 'HEALTH', 'TOOK', 'ERROR'],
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
  forms: ListForms<T>,
  rows: readonly T[],
  { printer, out }: Place,
): void {
  const page = new Page(printer.hex, out);
  write(forms, rows, printer.form, page);
  page.end();
}

export function showHealth(rows: readonly Health[], place: Place): void {
  if (place.printer.form !== 'simple') return showList(HEALTH, rows, place);
  for (const { endpoint, took, error } of rows) {
    if (error === '') {
      place.out.line(`${endpoint} is healthy: successfully committed proposal: took = ${took}`);
    } else {
      place.err.line(`${endpoint} is unhealthy: failed to commit proposal: ${error}`);
    }
  }
  place.out.flush();
  place.err.flush();
}

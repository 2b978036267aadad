/**
 * Detects that `recover continue` has just been carried out.
 *
 * The only member of a cluster needs that command after its disk was reverted, for the revision gap, and
 * reverted data looks intact. Only a recent recovery therefore shows that another one is needless.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import type { MemberCopy } from '@conclave/recovery';
import { findPreviousData } from '@conclave/storage';
import { readDirectories } from '../doctor/stored-copies.js';
import { incarnationOf } from './survey-member.js';

const RECENT_MS = 3_600_000;
const SAVED_TIME = /^member\.saved-(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\d)\d+Z$/;

export async function hasJustContinued(own: MemberCopy, scratch: string): Promise<boolean> {
  const saved = findPreviousData(own.dataDir);
  if (saved === undefined || own.members.length > 1) return false;
  const savedMs = Date.parse(path.basename(saved).replace(SAVED_TIME, '$1-$2-$3:$4:$5Z'));
  const isRecent = Math.abs(Date.now() - savedMs) < RECENT_MS;
  if (!isRecent) return false;
  fs.symlinkSync(saved, path.join(scratch, 'member'));
  const [before] = (await readDirectories([scratch])).copies;
  // Data that was put back has the same term, and the other recoveries start a new incarnation.
  return (
    before !== undefined &&
    before.lastTerm < own.lastTerm &&
    incarnationOf(scratch) === incarnationOf(own.dataDir)
  );
}

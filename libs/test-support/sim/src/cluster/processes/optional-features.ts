/** Attaches the optional features to a simulated member, as the production assembly does. */
import { type AutoJoin, type AutoJoinHostPorts, attachAutoJoin } from '@conclave/admission';
import { type ArchiveStore, type ArchiveUploader, attachUploader } from '@conclave/archive';
import { assertDefined } from '@conclave/base';
import { attachInsight } from '@conclave/insight';
import type { Member } from '@conclave/member';
import type { DrawnMemberSettings } from './member-settings.js';

export interface AttachedFeatures {
  readonly uploader: ArchiveUploader | null;
  readonly autoJoin: AutoJoin | null;
}

export function attachFeatures(
  member: Member,
  { archive }: DrawnMemberSettings,
  store: ArchiveStore | undefined,
  joining: AutoJoinHostPorts | undefined,
): AttachedFeatures {
  attachInsight(member);
  return {
    uploader: store
      ? attachUploader(
          member,
          store,
          assertDefined(archive, 'a scenario with a store has its settings'),
        )
      : null,
    autoJoin: joining ? attachAutoJoin(member, joining) : null,
  };
}

import type { Member } from '@conclave/member';
import { ArchiveUploader } from './archive-uploader.js';
import type { ArchiveOptions, ArchiveStore } from './ports.js';

export function attachUploader(
  member: Member,
  store: ArchiveStore,
  options: ArchiveOptions,
): ArchiveUploader {
  const {
    opened: { machine, log },
    backups,
    ports,
  } = member;
  const uploader = new ArchiveUploader(options, {
    store,
    machine,
    log,
    backups,
    replica: () => member.replica,
    clock: ports.clock,
    probe: ports.probe,
    newId: () => ports.newBackupId(),
  });
  member.attach({
    archiver: uploader,
    poll: (nowMs) => uploader.poll(nowMs),
    deadlines: () => uploader.deadlines,
    close: (done) => {
      uploader.close();
      done();
    },
  });
  return uploader;
}

import { hexId } from '@conclave/base';
import type { Probe } from '@conclave/base';
import type { RaftEvent, RaftProbe } from '@conclave/raft';
import { rollbackMessage } from './watermarks.js';
import type { SlotTable } from './slot-table.js';

/**
 * Reports Raft events to operators: role changes and their reasons as etcd's log lines, and
 * failures as metrics. Per-message events are omitted, because they would flood the log during
 * network problems.
 */
export function raftEvents(
  memberId: bigint,
  slots: SlotTable,
  probe: Probe,
  rolledBack: (message: string) => void,
): RaftProbe {
  const self = hexId(memberId);
  return {
    event: (event) => {
      if (event.kind !== 'went-back') return report(event, self, slots, probe);
      rolledBack(rollbackMessage(slots.idOf(event.from), event.held, event.last));
    },
  };
}

function report(event: RaftEvent, self: string, slots: SlotTable, probe: Probe): void {
  switch (event.kind) {
    case 'role':
      probe.log('info', `${self} became ${event.role} at term ${event.term}`, {});
      return;
    case 'quorum-lost': {
      const why = 'stepped down to follower since quorum is not active';
      probe.log('warn', `${self} ${why}`, { term: event.term });
      return;
    }
    case 'disk-stalled': {
      const why = 'stepped down to follower since a write to its disk has stalled';
      probe.log('warn', `${self} ${why}`, { term: event.term });
      return;
    }
    case 'transfer': {
      const fields = {
        'local-member-id': self,
        'transferee-member-id': hexId(slots.idOf(event.to)),
      };
      if (event.step === 'begun') probe.log('info', 'leadership transfer starting', fields);
      else if (event.step === 'aborted') probe.log('warn', 'leadership transfer failed', fields);
      return;
    }
    case 'proposal-dropped':
      probe.count('etcd_server_proposals_failed_total');
      return;
    default:
  }
}

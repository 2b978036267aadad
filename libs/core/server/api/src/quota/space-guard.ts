/**
 * Refuses growth at this member's quota or memory capacity, and raises the NOSPACE alarm.
 *
 * Neither can be checked when an entry is applied, because sizes and limits differ between members. The
 * alarm is replicated, so all members then refuse the same entries.
 */
import { memberProposal } from '@conclave/replica';
import { AlarmAction, AlarmRequest, AlarmType, EtcdError, RequestField } from '@conclave/wire';
import type { UnaryCall } from '../call/unary-call.js';
import type { ApiPorts } from '../options.js';
import type { StateMemory } from './state-memory.js';

type Call = Pick<UnaryCall, 'fail'>;

export class SpaceGuard {
  readonly #ports: ApiPorts;
  readonly #quotaBytes: number;
  readonly #memory: StateMemory;
  readonly #timeoutMs: () => number;
  #isRaisingAlarm = false;

  constructor(ports: ApiPorts, quotaBytes: number, memory: StateMemory, timeoutMs: () => number) {
    this.#ports = ports;
    this.#quotaBytes = quotaBytes;
    this.#memory = memory;
    this.#timeoutMs = timeoutMs;
  }

  /** If the write does not fit, fails the call, starts raising the alarm and returns false. */
  admit(call: Call, costBytes: number): boolean {
    if (costBytes === 0) return true;
    if (this.#fits(costBytes)) return this.admitToMemory(call);
    call.fail('no-space');
    if (this.#isRaisingAlarm) return false;
    this.#isRaisingAlarm = true;
    // An alarm stays until it is disarmed, so first reclaim the space of pending compactions.
    this.#ports.replica.freeSpace(() => {
      this.#isRaisingAlarm = false;
      if (!this.#fits(costBytes))
        this.#raise('message exceeded backend quota; raising alarm', {
          'quota-size-bytes': this.#quotaBytes,
        });
    });
    return false;
  }

  /** Like `admit`, for a write that the quota does not limit. The next poll raises the alarm. */
  admitToMemory(call: Call): boolean {
    if (!this.#isMemoryFull()) return true;
    call.fail('no-space');
    return false;
  }

  /** A member's memory also fills with the writes that others accept, so it checks without a request. */
  poll(): void {
    if (this.#isRaisingAlarm || !this.#isMemoryFull() || this.#isRaised) return;
    const { replica } = this.#ports;
    this.#isRaisingAlarm = true;
    // A member that is catching up may have yet to apply a compaction, or to finish one.
    replica.linearizableRead(this.#timeoutMs(), (error) => {
      if (error !== null) return void (this.#isRaisingAlarm = false);
      const { store } = replica.machine;
      store.whenCompacted(store.compactRevision, () => {
        this.#isRaisingAlarm = false;
        if (this.#memory.ratio >= 1)
          this.#raise('memory is full; raising alarm', this.#memory.logFields);
      });
    });
  }

  /** An operator may disarm the alarm right after raising the limit, before the next periodic refresh. */
  #isMemoryFull(): boolean {
    if (this.#memory.ratio < 1) return false;
    if (!this.#isRaised) this.#memory.refreshLimit();
    return this.#memory.ratio >= 1;
  }

  #fits(costBytes: number): boolean {
    return this.#ports.sizeBytes().inUse + costBytes < this.#quotaBytes;
  }

  get #isRaised(): boolean {
    const { memberId, machine } = this.#ports.replica;
    return machine.alarms.some(
      (one) => one.memberId === memberId && one.alarm === AlarmType.NOSPACE,
    );
  }

  #raise(message: string, fields: Readonly<Record<string, string | number>>): void {
    if (this.#isRaised || this.#isRaisingAlarm) return;
    const { replica, probe } = this.#ports;
    this.#isRaisingAlarm = true;
    probe.log('warn', message, { ...fields, error: EtcdError.NO_SPACE_ALARM });
    const request = {
      action: AlarmAction.ACTIVATE,
      memberID: replica.memberId,
      alarm: AlarmType.NOSPACE,
    };
    replica.propose(
      memberProposal(RequestField.ALARM, AlarmRequest.encode(request)),
      this.#timeoutMs(),
      () => void (this.#isRaisingAlarm = false),
    );
  }
}

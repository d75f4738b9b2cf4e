/** The user's machine before and after the upgrade of a run. Each may be the same definition. */
import type { TableTransaction } from '../table/transaction.ts'
import type { CallerOutcome, ContextInputs, GeneratedCall, Subject } from './subject.ts'

/** A call, with the version of the user's machine that it is meant for. */
export interface VersionedCall extends GeneratedCall {
  readonly version: number
}

/** The user's state, with the version of the machine that it belongs to. */
export interface VersionedState {
  readonly version: number
  readonly state: unknown
}

/** The outcome of a call that an upgrade has overtaken. A machine need not understand another version's arguments. */
const SUPERSEDED = 'it was drawn for another version'

export class SubjectVersions {
  readonly first: Subject
  readonly last: Subject

  /** @param former - the version that the run begins with, if it is another one */
  constructor(subject: Subject, former: Subject | null = null) {
    this.first = former !== null && former.names.length > 0 ? former : subject
    this.last = subject
  }

  subjectFor({ version }: { readonly version: number }): Subject {
    return version === this.last.machine.version ? this.last : this.first
  }

  formatCall(call: VersionedCall): string {
    return this.subjectFor(call).formatCall(call)
  }

  initial(): VersionedState {
    return { version: this.first.machine.version, state: this.first.initial() }
  }

  migrate({ state }: VersionedState): VersionedState {
    const { first, last } = this
    return { version: last.machine.version, state: first === last ? state : last.migrate(state) }
  }

  /** As {@link Subject.perform}. */
  perform(own: VersionedState, call: VersionedCall, inputs: ContextInputs, outer?: TableTransaction | null) {
    const subject = this.subjectFor(own)
    const isMeant =
      call.version === own.version && (subject.isCommand(call.name) || subject.queries.includes(call.name))
    const outcome: CallerOutcome = isMeant ? subject.perform(own.state, call, inputs, outer) : SUPERSEDED
    return { outcome, scheduled: isMeant ? subject.scheduled : [] }
  }
}

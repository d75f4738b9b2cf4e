/** What a user writes to define a replicated state machine, and the types that follow from it. */
import { recordSite } from '../../stack/base/user-code.ts'
import { checkStateMachineDefinition } from './definition-rules.ts'

/** The third parameter of a command. It is the same on every member. */
export interface StateMachineContext {
  /**
   * The group's time when its leader accepted the command, in ms since 1970. It never goes back or stands still.
   *
   * It follows the clocks of a majority of the members, so one wrong clock has no effect. A clock that is set forward
   * while its member runs counts only after a minute. If a majority was ahead, this time stays ahead.
   */
  readonly nowMs: number
  /** Returns a number from 0 to below 1, as `Math.random` does. It is not fit for secrets. */
  readonly random: () => number
  /**
   * Lets a command of this machine run later, without a client. It runs once, also through failovers, restarts and
   * upgrades, with a `nowMs` at least `afterMs` above the present one. Commands run in the order of their times, and
   * then in the order in which they were scheduled.
   *
   * Nothing is scheduled if the calling command throws. The result of a scheduled command is dropped, and its error is
   * logged. It cannot be cancelled, so let it check whether its work is still needed.
   * @param argument - is copied at once
   * @throws StackError `ERR_NOT_FOUND` for an unknown name; `ERR_BAD_ARGUMENT` or `ERR_MSG_TOO_LONG` for an argument that a
   * client could not send; `ERR_BUSY` if 4,000,000 commands or 512 MiB of arguments wait already
   */
  readonly schedule: (name: string, argument: unknown, options: { readonly afterMs: number }) => void
}

/** Commands by name. A command changes the state in place, and returns its result. */
export type StateMachineCommands<State> = Readonly<
  Record<string, (state: State, argument: never, context: StateMachineContext) => unknown>
>

/** Queries by name. A query reads the state, and must not change it. */
export type StateMachineQueries<State> = Readonly<Record<string, (state: State, argument: never) => unknown>>

/**
 * Encodes arguments and results that are not plain values. It never gets `undefined`.
 *
 * A plain value may be nested 256 levels deep.
 */
export interface StateMachineCodec {
  encode(value: unknown): Uint8Array
  decode(bytes: Uint8Array): unknown
}

/** Saves and restores a state that is not a plain value. */
export interface StateMachineSnapshot<State> {
  /**
   * Returns or yields the state in parts. No command runs until the last part is read. Members compare their states by
   * these bytes, so equal states must give equal bytes.
   */
  save(state: State): Iterable<Uint8Array>
  /** Builds the state from the parts that `save` gave. */
  restore(parts: readonly Uint8Array[]): State
}

/** The argument of {@link defineStateMachine}. */
export interface StateMachineDefinition<State, Commands, Queries, Former> {
  /** Lower case, digits and dashes, up to 32 characters. */
  readonly name: string
  /** Raise it whenever a command gets another effect, or the state another shape. Default: 1. */
  readonly version?: number
  /** Returns the state of a new group. */
  readonly initial: () => State
  readonly commands: Commands & StateMachineCommands<State>
  readonly queries?: Queries & StateMachineQueries<State>
  readonly codec?: StateMachineCodec
  readonly snapshot?: StateMachineSnapshot<State>
  /** Members run `from` until all of them have this version. Then they call `migrate`, at one entry of the log. */
  readonly upgrade?: {
    readonly from: StateMachine<Former, object, object>
    readonly migrate: (former: Former) => NoInfer<State>
  }
  /**
   * Lets the commands up to this entry of the log have other effects than the members once agreed on, and than their
   * callers saw. It is the last resort if no code can repeat the log. Default: 0.
   */
  readonly acceptReplayUpTo?: number
  /**
   * Time in ms after which a command counts as endless. Its member then stops it, and serves no more until it is
   * restarted. A query has half of this time, and only fails; `upgrade.migrate` has six times as much. The time in
   * which the process is paused, or waits for a CPU, does not count. Default: 20,000.
   */
  readonly timeLimitMs?: number
}

/** A checked definition. Without type arguments, it stands for any state machine. */
export interface StateMachine<
  State = unknown,
  Commands = StateMachineCommands<never>,
  Queries = StateMachineQueries<never>,
> {
  readonly kind: 'state-machine'
  readonly name: string
  readonly version: number
  readonly initial: () => State
  readonly commands: Commands
  readonly queries: Queries
  readonly codec?: StateMachineCodec
  readonly snapshot?: StateMachineSnapshot<State>
  readonly upgrade?: { readonly from: StateMachine; migrate(former: unknown): State }
  readonly acceptReplayUpTo?: number
  readonly timeLimitMs?: number
}

/** The option that makes a query wait. */
export interface StateMachineChange<Answer = unknown> {
  /**
   * Resolves the query with the first answer that differs from this one, which may be `undefined`. The order of an
   * object's keys does not count, unless there is a codec. The leader checks after each batch of commands, so a change
   * that is undone at once may go unseen.
   *
   * The wait lasts through failovers, and has no timeout unless the call has its own `timeoutMs`. One address may have
   * 16,384 waits, and a group 65,536; further ones fail with `ERR_BUSY`.
   */
  readonly changedFrom?: Answer
}

/** The parameters of a client's method, from those that follow the state in a command or query. */
type CallParameters<Rest extends readonly unknown[], Options> = Rest extends readonly []
  ? [argument?: undefined, options?: Options]
  : [Rest[0]] extends [never]
    ? [argument?: undefined, options?: Options]
    : undefined extends Rest[0]
      ? [argument?: Rest[0], options?: Options]
      : [argument: Rest[0], options?: Options]

type CallMethods<Handlers, QueryName, Options> = {
  readonly [Name in keyof Handlers]: Handlers[Name] extends (
    state: never,
    ...rest: infer Rest
  ) => infer Result
    ? (
        ...call: CallParameters<Rest, Name extends QueryName ? Options & StateMachineChange<Result> : Options>
      ) => Promise<Result>
    : never
}

/** A method for each command and query of a machine. The options of a call are always its second parameter. */
export type StateMachineCalls<Machine extends StateMachine, Options> = CallMethods<
  Machine['commands'] & Machine['queries'],
  keyof Machine['queries'],
  Options
>

/**
 * Defines a state machine that a group of nodes can replicate.
 * @throws StackError `ERR_BAD_ARGUMENT` if the definition cannot work; the message says what to change
 */
export function defineStateMachine<State, Commands, Queries = Record<never, never>, Former = unknown>(
  definition: StateMachineDefinition<State, Commands, Queries, Former>,
): StateMachine<State, Commands, Queries> {
  checkStateMachineDefinition(definition)
  const machine = {
    ...definition,
    kind: 'state-machine',
    version: definition.version ?? 1,
    commands: Object.freeze({ ...definition.commands }),
    queries: Object.freeze({ ...definition.queries }),
  }
  return recordSite(Object.freeze(machine), defineStateMachine) as StateMachine<State, Commands, Queries>
}

/** Whether a value came from {@link defineStateMachine}, also from that of another copy of this package. */
export const isStateMachine = (value: unknown): value is StateMachine =>
  (value as Partial<StateMachine> | null | undefined)?.kind === 'state-machine'

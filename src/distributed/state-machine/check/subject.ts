/** A machine under test. All calls of its code go through here, so that each mistake gets the name of its function. */
import { runInNewContext } from 'node:vm'
import { StackError } from '../../../stack/base/errors.ts'
import type { Random } from '../../../stack/base/prng.ts'
import { errorLocation, thrownMessage } from '../../../stack/base/user-code.ts'
import { decodeArgument, encodingError, resultReply } from '../calls.ts'
import { commandContext } from '../context.ts'
import type { StateMachine } from '../definition.ts'
import { type ScheduleRequest, scheduler } from '../schedule.ts'
import { initialState, migrateState, restoreState, saveState, unsaveableError } from '../state.ts'
import { TableTransaction } from '../table/transaction.ts'
import { dismissPromise } from '../thrown.ts'
import { type DeepCopy, deepCopyOf, firstDifference, shown } from './deep-copy.ts'
import { type HostRead, watchHostReads } from './host-reads.ts'
import { mark } from './mark.ts'
import { hookLocation, type MachineRule, Mistake } from './mistake.ts'

/** Draws an argument. With null, the command or query is left out. */
export type ArgumentGenerators = Readonly<
  Record<string, ((random: Random, state: never) => unknown) | null | undefined>
>

export interface GeneratedCall {
  readonly name: string
  readonly argument: Uint8Array
}

/** The context of a command, as values. */
export interface ContextInputs {
  readonly nowMs: number
  readonly seed: number
}

/** What the caller gets: the encoded result, or the text of an error. */
export type CallerOutcome = Uint8Array | string

export const ZERO_INPUTS: ContextInputs = { nowMs: 0, seed: 0 }

export const isSameOutcome = (one: CallerOutcome, other: CallerOutcome): boolean =>
  typeof one === 'string' || typeof other === 'string' ? one === other : Buffer.compare(one, other) === 0

const SAVE_HINT = 'keep only plain values in the state, or give the definition a snapshot that can save it'
const HOST_HINTS = {
  time: 'take the time from the third parameter of a command: (state, argument, { nowMs })',
  random: 'take random numbers from the third parameter of a command: (state, argument, { random })',
  timer:
    "let the group run a command later: (state, argument, { schedule }) => schedule('expire', argument, { afterMs: 1_000 })",
  later: 'do the work in the command itself, or in one that it starts with context.schedule()',
  host: 'let a client pass the value as the argument of a command, which keeps it in the state',
  zone: 'work in UTC, as with date.getUTCHours() and date.toISOString()',
  query: 'pass the value as the argument, or let a command put it into the state',
  other: 'use a constant here, and let a command set the value from its third parameter',
  calls: 'draw from the first parameter, so that a seed repeats: random => random.below(10)',
}

const HOST_READ_EFFECTS: Record<HostRead['gives'], string> = {
  time: 'gives another value on each member and in each run',
  random: 'gives another value on each member and in each run',
  zone: "depends on each member's time zone",
  timer: 'fires at another point of the log on each member, and is lost at a restart',
  later: 'runs at another point of the log on each member',
  host: 'may differ between members and between runs',
}

export class Subject {
  readonly machine: StateMachine
  /** The commands and queries that are called. */
  readonly commands: readonly string[]
  readonly queries: readonly string[]
  /** What the last command or query threw. */
  thrown: unknown
  /** The state as the last command that threw had left it, with only its tables undone. */
  abandoned: DeepCopy | null = null
  /** What the last command scheduled; nothing if it threw. */
  scheduled: readonly ScheduleRequest[] = []
  private readonly generators: ArgumentGenerators
  /** The option that the makers come from. */
  private readonly option: string

  /** @throws Mistake if a command or query needs an argument, and has no maker */
  constructor(machine: StateMachine, makers: ArgumentGenerators, option = 'calls') {
    this.machine = machine
    this.generators = Object.assign(Object.create(null), makers)
    this.option = option
    this.commands = Object.keys(machine.commands).filter(name => this.generators[name] !== null)
    this.queries = Object.keys(machine.queries).filter(name => this.generators[name] !== null)
    const missing = this.names.filter(name => !this.generators[name] && this.handler(name).length > 1)
    if (missing.length === 0) return
    const example = `${option}: { ${missing[0]}: random => random.below(10) }`
    throw this.mistake(
      'calls',
      missing[0]!,
      `no arguments are given for ${missing.join(', ')}, which would never be called`,
      `say how to draw them, as in ${example}. For no argument, write () => undefined; for a command that only schedule() calls, null`,
    )
  }

  get names(): string[] {
    return [...this.commands, ...this.queries]
  }

  isCommand(name: string): boolean {
    return Object.hasOwn(this.machine.commands, name)
  }

  private handler(name: string): (state: unknown, argument: unknown, context?: object) => unknown {
    return (this.isCommand(name) ? this.machine.commands : this.machine.queries)[name] as never
  }

  /** @param hook - the function whose line is given, unless `error` has a better one */
  mistake(rule: MachineRule, hook: string, text: string, hint: string, error?: unknown): Mistake {
    const { machine } = this
    const site = errorLocation(machine, null)
    const thrownAt = error instanceof Error ? errorLocation(machine, error) : null
    const isInFile = thrownAt?.replace(/\d+$/, '') === site?.replace(/\d+$/, '')
    return new Mistake(rule, text, { hint, location: isInFile ? thrownAt : hookLocation(machine, hook) })
  }

  /** Such as `the command buy(2)`. */
  formatCall({ name, argument }: GeneratedCall): string {
    const value = decodeArgument(this.machine, argument)
    return `the ${this.isCommand(name) ? 'command' : 'query'} ${name}(${value === undefined ? '' : shown(value)})`
  }

  /** Such as `returns 2`. */
  formatOutcome(outcome: CallerOutcome): string {
    return typeof outcome === 'string'
      ? `throws ${outcome}`
      : `returns ${shown(decodeArgument(this.machine, outcome))}`
  }

  /**
   * Runs a function of the definition that must not throw.
   * @param explain - words what it threw
   */
  run<T>(
    rule: MachineRule,
    hook: string,
    hint: string,
    work: () => T,
    explain: (error: unknown) => unknown = error => error,
  ): T {
    try {
      return this.enter(hook, HOST_HINTS.other, work)
    } catch (error) {
      if (error instanceof Mistake) throw error
      const thrown = error instanceof StackError ? error.cause : error
      throw this.mistake(rule, hook, thrownMessage(explain(error)), hint, thrown)
    }
  }

  private enter<T>(label: string, hostHint: string | null, work: () => T): T {
    running = { subject: this, label, hostHint }
    try {
      return work()
    } finally {
      running = null
      throwHostRead()
    }
  }

  initial(): unknown {
    return this.run('snapshot', 'initial', SAVE_HINT, () => initialState(this.machine))
  }

  /** @param former - a state of the version that `upgrade` starts from */
  migrate(former: unknown): unknown {
    return this.run(
      'migrate',
      'migrate',
      'it must return a new state for every state of the former version',
      () => migrateState(this.machine, former),
      error => `migrate fails: ${thrownMessage(error)}`,
    )
  }

  /** @param after - the words that say which state it is */
  save(state: unknown, after: string, hook = 'save'): readonly Uint8Array[] {
    const { machine } = this
    return this.run(
      'snapshot',
      machine.snapshot ? 'save' : hook,
      SAVE_HINT,
      () => Array.from(saveState(machine, state), part => Buffer.from(part)),
      error => unsaveableError(machine, error, ` ${after}`),
    )
  }

  restore(parts: readonly Uint8Array[], after: string): unknown {
    const copies = parts.map(part => Buffer.from(part))
    return this.run(
      'snapshot',
      'restore',
      'let restore read what save writes',
      () => restoreState(this.machine, copies),
      error => `${thrownMessage(error)}; it has the state ${after}`,
    )
  }

  randomCall(name: string, random: Random, state: unknown): GeneratedCall {
    const who = `${this.option}.${name}`
    let value: unknown
    try {
      value = this.enter(who, HOST_HINTS.calls, () => this.generators[name]?.(random, state as never))
    } catch (error) {
      if (error instanceof Mistake) throw error
      const hint = 'it must return an argument in every state, also in the first'
      throw new Mistake('calls', `${who} throws: ${thrownMessage(error)}`, {
        hint,
        location: errorLocation(this.machine, error),
      })
    }
    return { name, argument: this.encode(value, 'argument', name) }
  }

  /**
   * Runs a command or query as a member with a small state does, except that a query's changes stay to be seen.
   * @param outer - the transaction of a member, which may undo the call later
   */
  perform(
    state: unknown,
    call: GeneratedCall,
    inputs: ContextInputs,
    outer?: TableTransaction | null,
  ): CallerOutcome {
    const undo = this.isCommand(call.name) ? mark(state) : null
    const tables = new TableTransaction()
    const outcome = tables.run(() => this.call(state, call, inputs))
    if (undo === null || typeof outcome !== 'string')
      this.run('snapshot', call.name, 'keep only plain values in rows', () => tables.commit())
    else {
      tables.rollBack()
      this.abandoned = deepCopyOf(state)
      undo()
    }
    for (const step of tables.undos) outer?.undos.push(step)
    return outcome
  }

  private call(
    state: unknown,
    { name, argument }: GeneratedCall,
    { nowMs, seed }: ContextInputs,
  ): CallerOutcome {
    const handler = this.handler(name)
    const value = this.decode(argument, `the argument of ${name}`)
    const requests: ScheduleRequest[] = []
    const schedule = scheduler(this.machine, 0, 0, requests)
    const context = commandContext(nowMs, seed, (...given) => {
      try {
        schedule(...given)
      } catch (error) {
        const hint = 'give it the name of a command, an argument that a client could send, and { afterMs }'
        throw this.mistake(
          'values',
          name,
          `the command ${name} cannot schedule: ${thrownMessage(error)}`,
          hint,
          error,
        )
      }
    })
    this.scheduled = []
    let result: unknown
    try {
      result = this.isCommand(name)
        ? this.enter(name, null, () => handler(state, value, context))
        : this.enter(name, HOST_HINTS.query, () => handler(state, value))
    } catch (error) {
      if (error instanceof Mistake) throw error
      this.thrown = error
      return error instanceof Error ? `${error.name}: ${error.message}` : shown(error)
    }
    this.scheduled = requests
    if (!dismissPromise(result)) return this.encode(result, 'result', name)
    throw this.mistake(
      'values',
      name,
      `${name} returns a Promise`,
      'wait in the client, and pass the value as the argument',
    )
  }

  private encode(value: unknown, role: 'argument' | 'result', name: string): Uint8Array {
    const { machine } = this
    const label = `the ${role} of ${name}`
    const hook = machine.codec ? 'encode' : name
    const hint = 'use plain values, or give the definition a codec that can encode this one'
    // Arguments and results are encoded alike, after the first byte of a reply.
    const bytes = this.run(
      'values',
      hook,
      hint,
      () => resultReply(machine, value).subarray(1),
      error => encodingError(error, label, role),
    )
    const change =
      machine.codec && firstDifference(deepCopyOf(value), deepCopyOf(this.decode(bytes, label)), role)
    if (!change) return bytes
    throw this.mistake(
      'values',
      'decode',
      `the codec changes ${label}: ${change}`,
      'let decode return what encode was given',
    )
  }

  private decode(bytes: Uint8Array, label: string): unknown {
    return this.run(
      'values',
      'decode',
      'let decode read what encode writes',
      () => decodeArgument(this.machine, bytes),
      error => `${label} cannot be decoded: ${thrownMessage(error)}`,
    )
  }
}

/** The user's function that runs now. A command has no `hostHint`, since its hint depends on what it reads. */
let running: { readonly subject: Subject; readonly label: string; readonly hostHint: string | null } | null =
  null
/** It is not thrown at once, since the user's code might catch it. */
let hostRead: Mistake | null = null

function noteHostRead({ call, gives, trace }: HostRead): boolean {
  if (running === null) return false
  const { subject, label, hostHint } = running
  const text = `${describeFunction(subject, label)} ${call.endsWith(')') ? 'calls' : 'reads'} ${call}, which ${HOST_READ_EFFECTS[gives]}`
  const isValue = gives === 'time' || gives === 'random'
  hostRead ??= new Mistake('host', text, {
    hint: (isValue ? hostHint : null) ?? HOST_HINTS[gives],
    location: errorLocation(subject.machine, trace),
  })
  return true
}

function throwHostRead(): void {
  const mistake = hostRead
  hostRead = null
  if (mistake !== null) throw mistake
}

function describeFunction(subject: Subject, who: string): string {
  if (subject.isCommand(who)) return `the command ${who}`
  return Object.hasOwn(subject.machine.queries, who) ? `the query ${who}` : who
}

/**
 * Runs synchronous work with subjects, and watches their code.
 * @throws Mistake if it reads the host's clock or random numbers, or does not end
 */
export function runWatched(timeoutMs: number, work: () => void): void {
  // A member may have stopped a call.
  running = null
  watchHostReads(noteHostRead, () => {
    try {
      // On timeout V8 ends all that the script called, and no `catch` or `finally` in it runs.
      runInNewContext('work()', { work }, { timeout: timeoutMs })
    } catch (error) {
      if ((error as NodeJS.ErrnoException | null)?.code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error
      const last = running
      running = null
      throwHostRead()
      const text = `the calls of one seed do not end within ${timeoutMs / 1_000} s`
      const hint = 'look for a loop; if the machine is only slow, raise the timeout'
      if (last === null) throw new Mistake('ends', text, { hint })
      throw last.subject.mistake(
        'ends',
        last.label,
        `${text}: ${describeFunction(last.subject, last.label)} still runs`,
        hint,
      )
    }
  })
}

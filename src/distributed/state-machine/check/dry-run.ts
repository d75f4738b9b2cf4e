/**
 * Runs a machine without a network, on several copies of its state, and names what would make members differ. All copies
 * share the variables of the machine's module, as the members of a simulated group do. So two things are tested: that
 * copies in step agree, and that a call repeated much later does what it did.
 */

import { isDeepStrictEqual } from 'node:util'
import { chance, logUniform, pick } from '../../../lab/sim/fault-kinds.ts'
import type { Random } from '../../../stack/base/prng.ts'
import { bytesText } from '../../../stack/base/text/quantities.ts'
import { START_WALL_MS } from '../../../stack/machine/machine.ts'
import { UNDONE_BYTES_MAX } from '../limits.ts'
import { Schedule, type ScheduleRequest } from '../schedule.ts'
import { sizeWithin } from '../state.ts'
import { type DeepCopy, deepCopyOf, firstDifference, pathOfGrowth } from './deep-copy.ts'
import type { Mistake } from './mistake.ts'
import {
  type CallerOutcome,
  type ContextInputs,
  type GeneratedCall,
  isSameOutcome,
  type Subject,
} from './subject.ts'

const STEPS_MIN = 100
const STEPS_PER_NAME = 20
/** Chance that the restored copy is replaced after a step. Until then, it must behave as the original. */
const RESTORE_CHANCE = 0.15
const DAY_MS = 86_400_000

const EXTERNAL_STATE_HINT = 'keep it in the state, and use no variable of the module that changes'

/** What a call did. */
export interface Effect {
  readonly outcome: CallerOutcome
  readonly state: DeepCopy
  readonly scheduled: readonly ScheduleRequest[]
}

/** A call, with all that is needed to repeat it. */
interface RecordedCall {
  readonly before: readonly Uint8Array[]
  readonly call: GeneratedCall
  readonly inputs: ContextInputs
  readonly effect: Effect
}

/** The function that gives the first state. */
export interface InitialStateSource {
  readonly hook: 'initial' | 'migrate'
  make(): unknown
}

const isSameBytes = (one: readonly Uint8Array[], other: readonly Uint8Array[]): boolean =>
  Buffer.concat(one).equals(Buffer.concat(other))

export class Rehearsal {
  readonly state: unknown
  private readonly subject: Subject
  private readonly random: Random
  private readonly source: InitialStateSource
  private readonly first: DeepCopy
  /** A second member, which gets the same calls. */
  private readonly replica: unknown
  /** A member that began from a snapshot. */
  private restored: unknown
  private copy: DeepCopy
  private saved: readonly Uint8Array[] = []
  private readonly recordedCalls: RecordedCall[] = []
  /** The first command that changed something outside tables, and then threw. */
  private lateThrow: {
    readonly call: GeneratedCall
    readonly text: string
    readonly thrown: unknown
  } | null = null
  /** Why the state may be too large to undo. */
  private oversizeReason: string | null = null
  private readonly schedule = new Schedule()
  private nowMs = START_WALL_MS

  /** @throws Mistake */
  constructor(subject: Subject, random: Random, source: InitialStateSource) {
    this.subject = subject
    this.random = random
    this.source = source
    this.state = source.make()
    this.first = this.copy = deepCopyOf(this.state)
    this.replica = this.reset()
    this.restored = this.checkSnapshot(`from ${source.hook}`, source.hook)
  }

  /** @throws Mistake */
  run(onStep: (call: GeneratedCall, effect: Effect) => void): void {
    const { subject, random } = this
    const { names, queries } = subject
    const count = names.length === 0 ? 0 : Math.max(STEPS_MIN, STEPS_PER_NAME * names.length)
    for (let step = 0; step < count; step++) {
      // Queries come first, to see the module's variables before any command has set one for good.
      const call = this.randomCall(queries[step] ?? pick(random, names))
      onStep(call, this.step(call))
      // The next one only, since a command that schedules itself is always due again.
      for (const due of this.schedule.due(this.nowMs).take(1)) onStep(due, this.step(due))
    }
    this.reset()
    for (const scene of this.recordedCalls.toReversed()) this.checkRepeats(scene)
  }

  private reset(): unknown {
    const { hook, make } = this.source
    const state = make()
    const change = firstDifference(this.first, deepCopyOf(state), 'state')
    if (change === null) return state
    throw this.subject.mistake(
      'outside',
      hook,
      `${hook} depends on something outside the state: when it is called again, ${change}`,
      EXTERNAL_STATE_HINT,
    )
  }

  private randomCall(name: string): GeneratedCall {
    const call = this.subject.randomCall(name, this.random, this.state)
    const change = firstDifference(this.copy, deepCopyOf(this.state), 'state')
    if (change === null) return call
    throw this.subject.mistake(
      'calls',
      name,
      `drawing an argument for ${name} changes the state: ${change}`,
      'only read the state there',
    )
  }

  private step(call: GeneratedCall): Effect {
    const { subject, random } = this
    const { name } = call
    // Commands of one entry have the same time.
    if (chance(random, 0.8)) this.nowMs += logUniform(random, 1, DAY_MS)
    const inputs = { nowMs: this.nowMs, seed: random.int32() }
    const effect = this.effectOn(this.state, call, inputs)
    this.checkChange(call, effect)
    const shared = firstDifference(this.copy, deepCopyOf(this.replica), 'state')
    if (shared !== null)
      throw subject.mistake(
        'outside',
        name,
        `${subject.formatCall(call)} changes an object that all copies of the state share: in another copy, ${shared}`,
        `make the object anew in ${this.source.hook}, or in the command that puts it into the state`,
      )
    const replicaDiff = this.diffEffects(effect, this.effectOn(this.replica, call, inputs))
    if (replicaDiff !== null) throw this.externalStateMistake(call, replicaDiff)
    const ofRestored = this.diffEffects(effect, this.effectOn(this.restored, call, inputs))
    const scene = { before: this.saved, call, inputs, effect }
    if (ofRestored !== null) throw this.restoreMistake(scene, ofRestored)
    this.recordedCalls.push({ ...scene, effect: this.repeat(scene) })
    this.schedule.addAll(inputs.nowMs, effect.scheduled)
    this.copy = effect.state
    const restored = this.checkSnapshot(`after ${subject.formatCall(call)}`, name)
    if (chance(random, RESTORE_CHANCE)) this.restored = restored
    return effect
  }

  private effectOn(state: unknown, call: GeneratedCall, inputs: ContextInputs): Effect {
    const outcome = this.subject.perform(state, call, inputs)
    return { outcome, state: deepCopyOf(state), scheduled: this.subject.scheduled }
  }

  /** @returns a clause; null if the effects are equal */
  private diffEffects(due: Effect, found: Effect): string | null {
    const { subject } = this
    if (isSameOutcome(due.outcome, found.outcome))
      return firstDifference(due.state, found.state, 'state') ?? this.diffScheduled(due, found)
    return `it ${subject.formatOutcome(found.outcome)}, where it first ${subject
      .formatOutcome(due.outcome)
      .replace(/^returns/, 'returned')
      .replace(/^throws/, 'threw')}`
  }

  private diffScheduled(due: Effect, found: Effect): string | null {
    if (isDeepStrictEqual(due.scheduled, found.scheduled)) return null
    const text = ({ scheduled }: Effect): string =>
      scheduled.map(one => `${this.subject.formatCall(one)} after ${one.afterMs} ms`).join(' and ') ||
      'nothing'
    return `it schedules ${text(found)}, where it first scheduled ${text(due)}`
  }

  private checkChange(call: GeneratedCall, { outcome, state }: Effect): void {
    const { subject } = this
    if (subject.isCommand(call.name)) {
      this.checkUndo(call, outcome, state)
      return
    }
    const change = firstDifference(this.copy, state, 'state')
    if (change === null) return
    throw subject.mistake(
      'query',
      call.name,
      `${subject.formatCall(call)} changes the state, though it runs on one member only: ${change}`,
      'make it a command, or let it work on a copy',
    )
  }

  /** A rehearsal is short, so a state that grows at all is taken to outgrow the undo some day. */
  private checkUndo(call: GeneratedCall, outcome: CallerOutcome, state: DeepCopy): void {
    const { subject } = this
    const { machine } = subject
    const growing = pathOfGrowth(this.copy, state, 'state', machine.snapshot === undefined)
    if (growing !== null) this.oversizeReason ??= `${growing} grows`
    const change = typeof outcome === 'string' && firstDifference(this.copy, subject.abandoned!, 'state')
    if (change) {
      this.lateThrow ??= { call, text: `then throws ${outcome}: ${change}`, thrown: subject.thrown }
      const isLarge = sizeWithin(machine, this.state, UNDONE_BYTES_MAX) === null
      if (isLarge) this.oversizeReason ??= 'this state is larger'
    }
    if (this.lateThrow === null || this.oversizeReason === null) return
    const { call: late, text, thrown } = this.lateThrow
    throw subject.mistake(
      'throws',
      late.name,
      `${subject.formatCall(late)} changes the state and ${text}. That is undone only while the state has at most ${bytesText(UNDONE_BYTES_MAX)} outside tables, and ${this.oversizeReason}`,
      `${machine.snapshot ? '' : 'keep what grows in a Table, or '}test all conditions before the first change`,
      thrown,
    )
  }

  /** @returns a restored copy of the state */
  private checkSnapshot(after: string, hook: string): unknown {
    const { subject, copy } = this
    const broken = (at: string, text: string, hint: string): Mistake =>
      subject.mistake('snapshot', subject.machine.snapshot ? at : hook, text, hint)
    this.saved = subject.save(this.state, after, hook)
    const change = firstDifference(copy, deepCopyOf(this.state), 'state')
    if (change !== null)
      throw broken('save', `saving the state ${after} changes it: ${change}`, 'let save only read the state')
    const restored = subject.restore(this.saved, after)
    const loss = firstDifference(copy, deepCopyOf(restored), 'state')
    if (loss !== null)
      throw broken(
        'save',
        `a snapshot does not restore the state ${after}: ${loss}`,
        'save and restore every field, with its type',
      )
    if (!isSameBytes(this.saved, subject.save(restored, after, hook)))
      throw broken(
        'save',
        `the state ${after} and its restored copy are saved as different bytes, so members would seem to differ`,
        'let save write equal states as equal bytes: keep the order of keys, or sort them',
      )
    return restored
  }

  private repeat({ before, call, inputs }: RecordedCall): Effect {
    return this.effectOn(this.subject.restore(before, `before ${call.name}`), call, inputs)
  }

  private checkRepeats(scene: RecordedCall): void {
    const repeated = this.repeat(scene)
    const change = this.diffEffects(scene.effect, repeated)
    if (change === null) return
    const writer = this.recordedCalls.find(other => {
      this.repeat(other)
      return this.diffEffects(repeated, this.repeat(scene)) !== null
    })
    throw this.externalStateMistake(scene.call, change, writer?.call.name)
  }

  private externalStateMistake(call: GeneratedCall, change: string, writer = call.name): Mistake {
    const { subject } = this
    const changed = writer === call.name ? '' : ` that ${writer} changes`
    return subject.mistake(
      'outside',
      writer,
      `${subject.formatCall(call)} depends on something outside the state, such as a variable of the module${changed}: on an equal state, ${change}`,
      EXTERNAL_STATE_HINT,
    )
  }

  /** The snapshot is at fault, unless the call does not even repeat on one and the same snapshot. */
  private restoreMistake(scene: RecordedCall, change: string): Mistake {
    const { subject } = this
    const unsteady = this.diffEffects(this.repeat(scene), this.repeat(scene))
    if (unsteady !== null) return this.externalStateMistake(scene.call, unsteady)
    return subject.mistake(
      'snapshot',
      subject.machine.snapshot ? 'save' : scene.call.name,
      `${subject.formatCall(scene.call)} behaves differently on a state that was restored from a snapshot: ${change}`,
      'a snapshot must also keep private fields, the order of keys, and objects that the state refers to twice',
    )
  }
}

/** The part of the check that needs no group: rehearsals from a new state and from a migrated one. */
import { pick } from '../../../lab/sim/fault-kinds.ts'
import { Prng, type Random, seedOf } from '../../../stack/base/prng.ts'
import { START_WALL_MS } from '../../../stack/machine/machine.ts'
import { type DeepCopy, deepCopyOf, pathOfNaN } from './deep-copy.ts'
import { type Effect, Rehearsal } from './dry-run.ts'
import type { Mistake } from './mistake.ts'
import type { Subject } from './subject.ts'

/** Most commands of the former version before a migration. */
const FORMER_STEPS_MAX = 50
/** What V8 says of a value that lacks a field or has another type. */
const SHAPE_ERROR =
  /^TypeError: (Cannot (read|set) properties of|Cannot mix BigInt|.* is not (a function|iterable))/
const MIGRATE_HINT =
  'let migrate add and convert every field that this version uses, also inside lists and maps'

/** How often a command or query ran. */
interface Tally {
  returned: number
  threw: number
  lastError: string
}

/** A sign that the state has another shape than the code expects. */
const shapeSymptom = ({ outcome, state }: Effect): string | null => {
  if (typeof outcome === 'string') return SHAPE_ERROR.test(outcome) ? `throws ${outcome}` : null
  const path = pathOfNaN(state, 'state')
  return path && `leaves NaN in ${path}`
}

export class DryRuns {
  private readonly tallies: ReadonlyMap<string, Tally>
  private readonly subject: Subject
  private readonly former: Subject | null
  /** The fields that every state had which did not come from a migration, with their types. */
  private fields: Map<string, Set<string>> | null = null
  /** Commands and queries that show a symptom also without a migration. */
  private readonly alreadyFailing = new Set<string>()

  /** @param former - the version that `upgrade` starts from */
  constructor(subject: Subject, former: Subject | null) {
    this.subject = subject
    this.former = former
    this.tallies = new Map(subject.names.map(name => [name, { returned: 0, threw: 0, lastError: '' }]))
  }

  /** @throws Mistake */
  run(seed: number): void {
    const { subject, former } = this
    const random = new Prng(seedOf(seed, 'rehearsal'))
    const rehearsal = new Rehearsal(subject, random, { hook: 'initial', make: () => subject.initial() })
    this.noteFields(deepCopyOf(rehearsal.state))
    rehearsal.run(({ name }, effect) => {
      this.count(name, effect)
      if (former === null) return
      this.noteFields(effect.state)
      if (shapeSymptom(effect) !== null) this.alreadyFailing.add(name)
    })
    if (former !== null) this.runMigrated(former, random)
  }

  /** @throws Mistake if a command or query has only thrown, in all seeds so far */
  checkCoverage(): void {
    for (const [name, { returned, threw, lastError }] of this.tallies)
      if (returned === 0)
        throw this.subject.mistake(
          'calls',
          name,
          threw === 0
            ? `${name} was never called`
            : `${name} threw in all its ${threw} calls, so its work is not checked; the last error was ${lastError}`,
          `draw arguments that it accepts, from the state if need be: calls: { ${name}: (random, state) => … }. To leave it out, write ${name}: null`,
        )
  }

  private count(name: string, { outcome }: Effect): void {
    const tally = this.tallies.get(name)
    // A command that was left out may still be scheduled.
    if (tally === undefined) return
    if (typeof outcome !== 'string') tally.returned++
    else Object.assign(tally, { threw: tally.threw + 1, lastError: outcome })
  }

  private noteFields({ parts = new Map() }: DeepCopy): void {
    this.fields ??= new Map([...parts.keys()].map(step => [step, new Set()]))
    for (const [step, types] of this.fields)
      if (parts.has(step)) types.add(parts.get(step)!.type)
      else this.fields.delete(step)
  }

  private runMigrated(former: Subject, random: Random): void {
    const { subject } = this
    const old = formerSnapshot(former, random)
    const make = (): unknown => subject.migrate(former.restore(old, 'of the former version'))
    this.checkFields(deepCopyOf(make()))
    new Rehearsal(subject, random, { hook: 'migrate', make }).run((call, effect) => {
      this.count(call.name, effect)
      const symptom = this.alreadyFailing.has(call.name) ? null : shapeSymptom(effect)
      if (symptom !== null)
        throw this.migrationMistake(`after migrate, ${subject.formatCall(call)} ${symptom}`)
    })
  }

  private checkFields({ parts }: DeepCopy): void {
    for (const [step, types] of this.fields!) {
      const found = parts?.get(step)?.type ?? 'missing'
      // A field that can be empty may have a type that no call has given it yet.
      const isOpen =
        types.has('undefined') || (types.has('null') && found !== 'missing' && found !== 'undefined')
      if (!isOpen && !types.has(found))
        throw this.migrationMistake(
          `after migrate, state${step} is ${found}, but in this version it is always ${[...types].join(' or ')}`,
        )
    }
  }

  private migrationMistake(text: string): Mistake {
    return this.subject.mistake('migrate', 'migrate', text, MIGRATE_HINT)
  }
}

function formerSnapshot(former: Subject, random: Random): readonly Uint8Array[] {
  const state = former.initial()
  const count = former.commands.length === 0 ? 0 : random.below(FORMER_STEPS_MAX + 1)
  for (let step = 0; step < count; step++) {
    const call = former.randomCall(pick(random, former.commands), random, state)
    former.perform(state, call, { nowMs: START_WALL_MS - count + step, seed: random.int32() })
  }
  return former.save(state, 'of the former version')
}

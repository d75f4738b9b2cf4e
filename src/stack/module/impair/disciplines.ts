/** Finds the discipline and the options that a link's `queue` names, as in `red:min=5:max=15`. */
import { StackError } from '../../base/errors.ts'
import { defaultsProblem, readNamedOptions, withoutOptions } from '../../base/named-options.ts'
import { errorLocation, hasSite, thrownMessage, withLocation } from '../../base/user-code.ts'
import { frozenCopy, refusal } from '../../checks/definition.ts'
import { KINDS } from '../../checks/kinds.ts'
import { errorLocators } from '../../checks/open-error.ts'
import { refusePromise } from '../../checks/runner.ts'
import type { Runtime } from '../../streams/runtime.ts'
import { type AnyDiscipline, dropTail, type QueueOptions } from './discipline.ts'
import { fqCodel } from './fq-codel.ts'
import { type ImpairOptions, type ImpairSettings, isBuiltinQueue } from './impair-options.ts'

/** Users' disciplines, by name. */
export type CustomQueues = ReadonlyMap<string, AnyDiscipline>

const tables = new WeakMap<Runtime, Map<string, AnyDiscipline>>()

export function customQueuesOf(runtime: Runtime): Map<string, AnyDiscipline> {
  return tables.getOrInsertComputed(runtime, () => new Map())
}

/** @returns a frozen copy, marked as a queue. @throws StackError `ERR_BAD_ARGUMENT`, naming what is wrong */
export function checkedQueue(discipline: AnyDiscipline): AnyDiscipline {
  const copy = frozenCopy(KINDS.queue, discipline, 'queue')
  const problem = isBuiltinQueue(copy.name)
    ? 'is built in: give yours another name'
    : defaultsProblem(copy.options)
  if (problem === null) return copy
  throw refusal(KINDS.queue, copy.name, `it ${problem}`)
}

/** Adds or replaces a queue of a stack. A link keeps the earlier version until its impairment changes. */
export function registerQueue(runtime: Runtime, discipline: AnyDiscipline): void {
  customQueuesOf(runtime).set(discipline.name, checkedQueue(discipline))
}

export interface QueueConfig {
  readonly discipline: AnyDiscipline
  readonly options: QueueOptions
}

/** @throws StackError `ERR_BAD_CONFIG` for an unknown name or option */
export function resolveQueue(
  { queue, target, interval, ecn }: ImpairSettings,
  own: CustomQueues,
): QueueConfig {
  if (queue === dropTail.name) return { discipline: dropTail, options: {} }
  if (queue === fqCodel.name) return { discipline: fqCodel, options: { target, interval, ecn } }
  const name = withoutOptions(queue)
  const discipline = own.get(name)
  if (discipline !== undefined) {
    const owner = `impair: the queue ${name}`
    return { discipline, options: readNamedOptions(queue, discipline.options ?? {}, owner, 'ERR_BAD_CONFIG') }
  }
  const known = [dropTail.name, fqCodel.name, ...own.keys()].join(' or ')
  throw new StackError('ERR_BAD_CONFIG', `impair: queue: "${name}" is not ${known}`, {
    hint: 'the file of a queue of your own belongs under "modules" at the top of a lab file or node file',
  })
}

/** The file and line of a discipline's error; null if they are unknown. */
export function locationInQueue(discipline: AnyDiscipline, error: unknown): string | null {
  // The loader knows a queue only by its `init`, which those that extend a built-in queue share.
  const locate = hasSite(discipline) ? undefined : errorLocators.get(discipline.init)
  return locate?.(error) ?? errorLocation(discipline, error)
}

/**
 * Tries the queues of both directions, so that wrong ones are refused before anything changes.
 * @returns `options`
 * @throws StackError `ERR_BAD_CONFIG`
 */
export function checkQueues(options: ImpairOptions, own: CustomQueues = new Map()): ImpairOptions {
  for (const settings of [options.out, options.in]) {
    if (isBuiltinQueue(settings.queue)) continue
    const qdisc = resolveQueue(settings, own)
    try {
      refusePromise('queue', qdisc.discipline, 'init', qdisc.discipline.init(qdisc.options))
    } catch (cause) {
      const text = `impair: the queue ${settings.queue} does not start: ${thrownMessage(cause)}`
      throw new StackError('ERR_BAD_CONFIG', withLocation(text, locationInQueue(qdisc.discipline, cause)), {
        cause,
      })
    }
  }
  return options
}

/** `lab fault`: turns its arguments into an event of a lab file, and has the lab play it. */

import { reportIfSlow } from '../../../lab/base/waiting.ts'
import { labActions, rulesOf } from '../../../lab/file/events/actions.ts'
import { differencesOf, removedValues } from '../../../lab/file/events/differences.ts'
import { actionWord, eventWords } from '../../../lab/file/events/events.ts'
import { faultWarnings, remainingCuts } from '../../../lab/file/events/fault-warnings.ts'
import { readTraffic, trafficForLink } from '../../../lab/file/events/traffic.ts'
import { openLab } from '../../../lab/kinds/open-lab.ts'
import { readFault } from '../../../lab/kinds/read-fault.ts'
import { knownLabs } from '../../../lab/state/lab-directory.ts'
import { resolveLabLink, resolveLabNode } from '../../../lab/state/targets.ts'
import type { LabAction, LabEvent } from '../../../lab/topology/topology.ts'
import { NoSuchLab } from '../../../node/base/find-node.ts'
import { withTrace } from '../../../node/config/config.ts'
import { withPresetKey } from '../../../node/config/impair-words.ts'
import type { Features } from '../../../node/features.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { didYouMean } from '../../../stack/base/text/did-you-mean.ts'
import { NAME_RANGE } from '../../../stack/base/text/name-range.ts'
import type { Arguments } from '../arguments.ts'
import type { CommandRun } from '../command.ts'
import { UsageError } from '../exit-codes.ts'
import { FAULT_FLAGS } from './fault-flags.ts'

export const faultActions = (features: Features): string[] => ['down', 'up', ...labActions(features).keys()]

const UNDO_WORDS = ['undo', 'revert', 'repair']
const UNDO_HINT =
  '"reset" undoes all faults. "up" undoes "down", "clear" undoes "impair", "heal" undoes "partition", ' +
  '"continue" undoes "pause", and "start" undoes "kill", "stop" and "power-off"'

function parseAction(features: Features, word: string): LabAction {
  const action = actionWord(word) as LabAction
  if (labActions(features).has(action)) return action
  const hint = UNDO_WORDS.includes(word) ? UNDO_HINT : didYouMean(word, faultActions(features))
  throw new UsageError(`there is no fault "${word}"`, hint)
}

const actionWords = (action: LabAction, args: Arguments): readonly string[] =>
  action === 'impair' ? withPresetKey(args.list('TARGET')) : args.list('TARGET')

/** The event's options, from flags and from words such as `every=1s`. */
function parseOptions(features: Features, action: LabAction, args: Arguments): LabEvent['options'] {
  const pairs = actionWords(action, args).filter(word => word.includes('='))
  const options: Record<string, string> = Object.fromEntries(pairs.map(word => word.split(/=(.*)/s)))
  for (const { flag, key, impliedValue } of FAULT_FLAGS) {
    const value = args.flag(flag) ? impliedValue : args.string(flag)
    if (value === undefined) continue
    if (action !== 'impair' && rulesOf(features, action).options?.[key] === undefined)
      throw new UsageError(
        `${args.required('ACTION')} takes no --${flag}`,
        `it is for ${key === 'from' ? 'down, impair and clear' : 'impair'}`,
      )
    options[key] = value
  }
  if (action !== 'impair') return options
  if (Object.keys(options).every(key => key === 'from' || key === 'keep'))
    throw new UsageError('impair needs to know how', 'as --delay 20ms --loss 1%; --help lists all values')
  // Spaces separate the words of an event. A trace's path is only a name from here on.
  const values = Object.entries(options['trace'] ? withTrace(options, '.') : options)
  const asWord = (value: string): string => value.replace(/(?<=[\d%])\s+(?=\d)/g, ',').replace(/\s/g, '')
  return Object.fromEntries(values.map(([key, value]) => [key, asWord(value)]))
}

function onlyLab(): string {
  const labs = knownLabs()
  if (labs.length === 1) return labs[0]!
  if (labs.length === 0)
    throw new NoSuchLab('no lab is up', { hint: 'bring one up with: putnext lab up FILE' })
  throw new StackError('ERR_NOT_FOUND', 'more than one lab is up', {
    hint: `choose one: --lab ${labs.join(', --lab ')}`,
  })
}

/** The first target decides on the lab. */
function resolveTargets(
  features: Features,
  action: LabAction,
  args: Arguments,
): { lab: string; targets: string[] } {
  const [kind, count] = rulesOf(features, action).targets
  const words = actionWords(action, args).filter(word => !word.includes('='))
  if (words.length === 0 && count > 0)
    throw kind === 'groups'
      ? new UsageError('groups are missing', 'as: partition n1 n2,n3')
      : new UsageError(`a ${kind === 'link' ? kind : 'node'} is missing`)
  if (kind === 'link' && words.length > 1)
    throw new UsageError(
      `${args.required('ACTION')} takes one link`,
      words.length === 2 && !words.some(word => word.includes('--'))
        ? `write a link as one word, A--B: ${words[0]}--${words[1]!.split('/').at(-1)}`
        : 'write a link as one word, A--B, and run one command for each link',
    )
  let lab = args.string('lab')
  const nameOf = (word: string): string => {
    const resolve = kind === 'link' ? resolveLabLink : resolveLabNode
    const read = kind === 'link' ? trafficForLink : kind === 'traffic' ? readTraffic : () => null
    const inLab = lab === undefined || word.includes('/') ? word : `${lab}/${word}`
    const target = resolve(inLab, undefined, (topology, name) => read(topology, name) !== null)
    lab ??= target.lab
    if (target.lab !== lab) throw new UsageError(`${word} is not in the lab ${lab}`)
    return target.name
  }
  const partOf = (word: string): string => {
    if (kind !== 'ranges' || !NAME_RANGE.test(word)) return nameOf(word)
    // The first node of a range decides on the lab, and the event checks the others.
    nameOf(word.replace(/\.\.\d+/, ''))
    return word.slice(word.indexOf('/') + 1)
  }
  const targets = words.map(word => word.split(',').filter(Boolean).map(partOf).join())
  return { lab: lab ?? onlyLab(), targets }
}

export const labFault: CommandRun = async invocation => {
  const { args, out } = invocation
  const word = args.required('ACTION')
  const features = await invocation.host.features()
  const action = parseAction(features, word)
  const options = parseOptions(features, action, args)
  const { lab, targets } = resolveTargets(features, action, args)
  const handle = await openLab(features, lab)
  const reexecCode = await handle.enter(invocation)
  if (reexecCode !== null) return reexecCode
  const { topology } = handle
  const { event, text: words } = readFault(features, eventWords({ action, targets, options }), topology)
  if (!(await handle.accepts(event)))
    throw new UsageError(
      `${event.forMs === undefined ? action : '"for="'} is a fault of simulations only`,
      'bring the lab up with --mode sim --pace 1; "lab up --play" plays ping, iperf, flows and "for=" from the file',
    )
  const [first = lab] = event.targets
  const waitText = action.endsWith('start') ? `${first} to be healthy` : `${action} of ${first}`
  const applied = handle.apply({ event, text: words }, invocation)
  const [before, after] = await reportIfSlow(text => out.note(text), waitText, applied)
  const target = targets.join(rulesOf(features, action).targets[0] === 'groups' ? ' | ' : ' ')
  out.note(`${lab}: ${word} ${target}`.trimEnd())
  const removed = action === 'reset' ? [] : removedValues(before, after)
  if (removed.length > 0) {
    const keepHint = action === 'impair' && !('keep' in options) ? '--keep changes only what you name; ' : ''
    out.note(
      `removed ${removed.join(', ')} (${keepHint}"lab fault reset ${lab}/${target}" goes back to the file)`,
    )
  }
  if (action === 'heal' && before.partition === null)
    for (const { link } of after.cuts)
      out.note(`there was no partition, but ${link} is cut: "lab fault up ${lab}/${link}" joins it`)
  if (action === 'reset') {
    const [was, is] = [before, after].map(state => differencesOf(topology, state).map(({ text }) => text))
    const undone = was!.filter(text => !is!.includes(text))
    out.note(undone.map(text => `undone: ${text}`).join('\n') || 'nothing differed from the file')
  }
  const warnings = faultWarnings(topology, event, after)
  for (const text of warnings) out.warn(text)
  const cutBy = remainingCuts(topology, event, after)
  out.report({
    lab,
    action: word,
    target,
    ...(removed.length > 0 && { removed }),
    ...(cutBy.length > 0 && { cutBy }),
    ...(warnings.length > 0 && { warnings }),
  })
  return
}

/** `lab fault`: applies a fault to a link, to a node, or between groups of nodes. */

import '../../../with-node-parts.ts'
import { type LabTarget, resolveLabLink, resolveLabNode } from '../../../lab/file/targets.ts'
import { isInOneProcess } from '../../../lab/file/topology.ts'
import { askLab } from '../../../lab/lab-client.ts'
import { knownLabs, LabDirectory } from '../../../lab/lab-directory.ts'
import {
  clearImpairment,
  continueNode,
  impairLink,
  killNode,
  pauseNode,
  powerOffNode,
  setLink,
  setPartition,
  startAgain,
} from '../../../lab/netns/faults.ts'
import { runInLab } from '../../../lab/netns/privileges.ts'
import { RunningLab } from '../../../lab/running-lab.ts'
import { reportIfSlow } from '../../../lab/waiting.ts'
import { didYouMean } from '../../../stack/base/did-you-mean.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { loadShim } from '../../../stack/host/shim.ts'
import type { Arguments } from '../arguments.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { UsageError } from '../exit-codes.ts'

const IMPAIR_KEYS = ['delay', 'jitter', 'loss', 'duplicate', 'reorder', 'corrupt', 'rate', 'limit'] as const

type Act = (lab: RunningLab, name: string, invocation: Invocation) => Promise<void> | void

const ON_LINKS: Readonly<Record<string, Act>> = {
  down: (lab, name, { args }) => setLink(lab, name, 'down', args.string('from')),
  up: (lab, name) => setLink(lab, name, 'up'),
  impair: async (lab, name, { args }) => await impairLink(lab, name, impairOptions(args)),
  clear: async (lab, name) => await clearImpairment(lab, name),
}

const ON_NODES: Readonly<Record<string, Act>> = {
  kill: (lab, name) => killNode(lab, name),
  'power-off': (lab, name) => powerOffNode(lab, name),
  stop: (lab, name) => killNode(lab, name, true),
  start: async (lab, name, { signal }) => void (await startAgain(lab, name, signal)),
  restart: async (lab, name, { signal }) => {
    if (lab.process(name) !== null) await killNode(lab, name)
    await startAgain(lab, name, signal)
  },
  pause: (lab, name) => pauseNode(lab, name),
  continue: (lab, name) => continueNode(lab, name),
}

/** Event names for these actions in a single-process lab; other actions keep their names. */
const AS_EVENT: Readonly<Record<string, string>> = { down: 'cut', up: 'join' }

/** Sends the fault, in lab file syntax, to a single-process lab. */
async function askFor(
  action: string,
  targets: readonly string[],
  directory: LabDirectory,
  args: Arguments,
): Promise<void> {
  const options = action === 'impair' ? Object.entries(impairOptions(args)).map(pair => pair.join('=')) : []
  if (args.string('from') !== undefined) options.push(`from=${args.string('from')}`)
  await askLab(directory, [AS_EVENT[action] ?? action, ...targets, ...options].join(' '))
}

/** Describes what a fault is waiting for. */
const waitsFor = (action: string, name: string): string =>
  action.endsWith('start')
    ? `${name} to be healthy`
    : action === 'stop'
      ? `${name} to end`
      : `${action} of ${name}`

const BETWEEN_GROUPS = ['partition', 'heal']

function impairOptions(args: Arguments): Record<string, string> {
  const given = IMPAIR_KEYS.flatMap(key => {
    const value = args.string(key)
    return value === undefined ? [] : [[key, value] as const]
  })
  if (given.length === 0)
    throw new UsageError(
      'impair needs to know how',
      `as --delay 20ms --loss 1%; known: ${IMPAIR_KEYS.join(', ')}`,
    )
  return Object.fromEntries(given)
}

/** Picks the lab for a fault between groups: the lab of the first node named, or the only lab. */
function labOfGroups(args: Arguments): string {
  const chosen = args.string('lab')
  if (chosen !== undefined) return chosen
  const first = args.list('TARGET')[0]?.split(',')[0]
  if (first !== undefined) return resolveLabNode(first).lab
  const labs = knownLabs()
  if (labs.length === 1) return labs[0]!
  throw new StackError('ERR_NOT_FOUND', labs.length === 0 ? 'no lab is up' : 'more than one lab is up', {
    hint:
      labs.length === 0
        ? 'bring one up with: putnext lab up FILE'
        : `say which: --lab ${labs.join(', --lab ')}`,
  })
}

function targetOf(args: Arguments, resolve: (word: string) => LabTarget, what: string): LabTarget {
  const [word, ...more] = args.list('TARGET')
  if (word === undefined) throw new UsageError(`a ${what} is missing`)
  if (more.length > 0) throw new UsageError(`one ${what} at a time`)
  const lab = args.string('lab')
  return resolve(lab === undefined || word.includes('/') ? word : `${lab}/${word}`)
}

export const labFault: CommandRun = async invocation => {
  const { args, out, signal } = invocation
  const action = args.required('ACTION')
  const groups = args.list('TARGET').map(group => group.split(',').filter(name => name !== ''))
  const act = ON_LINKS[action] ?? ON_NODES[action]
  if (act === undefined && !BETWEEN_GROUPS.includes(action)) {
    const known = [...Object.keys(ON_LINKS), ...Object.keys(ON_NODES), ...BETWEEN_GROUPS]
    throw new UsageError(`there is no fault "${action}"`, didYouMean(action, known))
  }
  if (args.string('from') !== undefined && action !== 'down')
    throw new UsageError('--from is for the fault "down"', 'as: down n1--n2 --from n1')
  const target =
    act === undefined
      ? { lab: labOfGroups(args), name: groups.map(group => group.join(',')).join(' | ') }
      : action in ON_LINKS
        ? targetOf(args, resolveLabLink, 'link')
        : targetOf(args, resolveLabNode, 'node')
  const reported = (): void => {
    out.note(`${target.lab}: ${action} ${target.name}`.trimEnd())
    out.report({ lab: target.lab, action, target: target.name })
  }
  const again = runInLab(target.lab, signal)
  if (again !== null) {
    out.handOver()
    return await again
  }
  const bare = groups.map(group => group.map(name => name.replace(/^.*\//, '')))
  if (action === 'partition' && groups.length === 0)
    throw new UsageError('groups are missing', 'as: partition n1 n2,n3')
  const directory = new LabDirectory(target.lab)
  if (isInOneProcess(directory.readTopology())) {
    const targets = act === undefined ? bare.map(group => group.join(',')) : [target.name]
    await askFor(action, targets, directory, args)
    reported()
    return
  }
  const lab = new RunningLab(target.lab, loadShim())
  if (act !== undefined) {
    const what = waitsFor(action, target.name)
    await reportIfSlow(text => out.note(text), what, Promise.resolve(act(lab, target.name, invocation)))
  } else setPartition(lab, action === 'heal' ? null : bare)
  reported()
  return
}

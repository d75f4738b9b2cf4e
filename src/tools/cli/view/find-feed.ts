/** Finds the feed that the argument LAB names. */

import { statSync } from 'node:fs'
import { labsInUse, openLab } from '../../../lab/kinds/open-lab.ts'
import { notUp } from '../../../lab/netns/running-lab.ts'
import { LabDirectory } from '../../../lab/state/lab-directory.ts'
import { refuseIgnored } from '../../../lab/topology/ignored.ts'
import { capabilitiesOf } from '../../../lab/topology/mode.ts'
import type { Topology } from '../../../lab/topology/topology.ts'
import { knownNodes } from '../../../node/base/find-node.ts'
import { stateDirectory } from '../../../node/base/state-dir.ts'
import type { Features } from '../../../node/features.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { didYouMean } from '../../../stack/base/text/did-you-mean.ts'
import type { Feed } from '../../view/feed.ts'
import { openFeed, type StartFeedOptions, startFeed } from '../../view/open-feed.ts'
import type { Invocation } from '../command.ts'
import { UsageError } from '../exit-codes.ts'
import { parseVariables } from '../lab/set-option.ts'
import { nodeClient } from '../remote/node-target.ts'

export const isFile = (path: string): boolean => statSync(path, { throwIfNoEntry: false })?.isFile() === true

async function runningFeed(features: Features, name: string, state: string): Promise<Feed> {
  const lab = await openLab(features, name, state)
  if (!lab.summary().up) throw notUp(lab.directory)
  return await openFeed(lab)
}

/** The feed of the lab that has the node NODE, or that of the node alone if no lab has it. */
export async function feedForNode(invocation: Invocation): Promise<{ feed: Feed; node: string }> {
  const { args, host } = invocation
  const [word, state] = [args.required('NODE'), stateDirectory(host.env)]
  const inLabs = labsInUse(state).flatMap(lab => {
    const nodes = new LabDirectory(lab, state).readTopology()?.nodes ?? []
    return nodes.map(({ name }) => `${lab}/${name}`).filter(name => `/${name}`.endsWith(`/${word}`))
  })
  if (inLabs.length === 0 || (!word.includes('/') && knownNodes(host.env).includes(word))) {
    const feed = await (await import('../../view/node-feed.ts')).nodeFeed(nodeClient(invocation))
    return { feed, node: feed.outline.name }
  }
  if (inLabs.length > 1)
    throw new StackError('ERR_NOT_FOUND', `more than one node is named ${word}`, {
      hint: `choose one: ${inLabs.join(', ')}`,
    })
  const [lab, node] = inLabs[0]!.split('/')
  const features = await invocation.host.features()
  return { feed: await runningFeed(features, lab!, state), node: node! }
}

const requestsRun = ({ args }: Invocation): boolean =>
  args.string('mode') !== undefined || args.number('seed') !== undefined || args.strings('set').length > 0

/** A lab file that this command runs. */
export interface LocalLab {
  readonly file: string
  readonly topology: Topology
  /** Reads the file again. */
  readonly read: () => Topology
}

/** A lab or node that runs elsewhere. */
interface NamedLab {
  readonly name: string
  /** The settings of its file, if the user has named that. */
  readonly view?: Topology['view']
}

/** Reads a lab file for a run in this process. @returns what it says if that lab is up, and no option asks for a run */
async function readToRun(
  invocation: Invocation,
  file: string,
  up: readonly string[],
): Promise<LocalLab | NamedLab> {
  const { args, out } = invocation
  const { readLab } = await import('../../../lab/file/lab-file.ts')
  const [mode, seed] = [args.string('mode'), args.number('seed')]
  const variables = parseVariables(args.strings('set'))
  const options = { variables, ...(mode !== undefined && { mode }), ...(seed !== undefined && { seed }) }
  const features = await invocation.host.features()
  const written = readLab(features, file, options)
  const { name } = written
  if (up.includes(name) && !requestsRun(invocation)) {
    if (written.view?.watch)
      out.note(`${name} is up already, so this command does not restart it after a save`)
    return { name, view: written.view ?? {} }
  }
  if (capabilitiesOf(written).hasNamespaces)
    out.note(
      `${name} is not up, so it runs in one process; for namespaces, first run: putnext lab up ${file}`,
    )
  const read = (warn: (text: string) => void = () => {}): Topology => {
    const lab = readLab(features, file, {
      ...options,
      mode: capabilitiesOf(readLab(features, file, options)).hasVirtualTime ? 'sim' : 'inproc',
      warn,
    })
    refuseIgnored(lab)
    return lab
  }
  const topology = read(text => out.warn(text))
  if (!capabilitiesOf(topology).hasVirtualTime && topology.events !== undefined)
    out.note(`the events of ${name} are not played: they need --mode sim, or "lab up --play"`)
  return { file, topology, read }
}

function onlyLab(up: readonly string[]): string {
  if (up.length === 1) return up[0]!
  if (up.length === 0)
    throw new UsageError(
      'no lab is up',
      'name a lab file, which then runs here; "putnext lab new" writes one',
    )
  throw new UsageError('more than one lab is up', `choose one: ${up.join(', ')}`)
}

/** @throws StackError `ERR_NOT_FOUND` if the file names a node that it has gained since the lab came up */
function plumbingOfRunning({ name, view }: NamedLab, state: string): string | undefined {
  const running = new LabDirectory(name, state).readTopology()
  const plumbing = (view ?? running?.view)?.plumbing
  if (plumbing === undefined || running?.nodes.some(node => node.name === plumbing)) return plumbing
  throw new StackError(
    'ERR_NOT_FOUND',
    `view.plumbing names "${plumbing}", but the running lab ${name} has no such node`,
    { hint: `start the lab again from its file, or show it as it is with: putnext view ${name}` },
  )
}

/** Hooks for `putnext view`, which reads a lab's key `view`, and for `lab record`, which runs its own simulation. */
interface FeedHooks extends Pick<StartFeedOptions, 'simulate'> {
  /** May make the feed of a lab file, before any of its code is loaded. */
  takeOver?(lab: LocalLab, state: string): Promise<Feed | null>
  /** Takes the node whose plumbing the page shows first, if there is one. */
  openOn?(plumbing: string | undefined): void
}

export async function findFeed(invocation: Invocation, hooks: FeedHooks): Promise<Feed> {
  const { args, out, host } = invocation
  const state = stateDirectory(host.env)
  const up = labsInUse(state)
  const word = args.optional('LAB') ?? onlyLab(up)
  const isLabFile = !up.includes(word) && (isFile(word) || /\.ya?ml$/.test(word))
  const found = isLabFile ? await readToRun(invocation, word, up) : { name: word }
  const pace = args.number('pace')
  if (pace !== undefined && (!('topology' in found) || !capabilitiesOf(found.topology).hasVirtualTime))
    throw new UsageError(
      '--pace is for a simulation that this command starts',
      'name a lab file, with --mode sim',
    )
  const features = await invocation.host.features()
  if ('topology' in found) {
    hooks.openOn?.(found.topology.view?.plumbing)
    const taken = await hooks.takeOver?.(found, state)
    if (taken) return taken
    const { file, topology } = found
    await (await import('../../../lab/inspect/own-options.ts')).checkOwnOptions(features, file, topology)
    return startFeed(features, topology, {
      pace,
      state,
      say: text => out.detail(text),
      simulate: hooks.simulate,
    })
  }
  if (requestsRun(invocation))
    throw new UsageError('--mode, --seed and --set are for a lab that this command starts', 'name a lab file')
  const { name } = found
  if (up.includes(name)) {
    hooks.openOn?.(plumbingOfRunning(found, state))
    return runningFeed(features, name, state)
  }
  const nodes = knownNodes(host.env)
  if (name.endsWith('.sock') || nodes.some(node => node === name || node.endsWith(`/${name}`)))
    return (await import('../../view/node-feed.ts')).nodeFeed(nodeClient(invocation, name))
  const known = [...up, ...nodes]
  throw new StackError('ERR_NOT_FOUND', `"${name}" is not a file, a running lab or a running node`, {
    hint: known.length === 0 ? 'name a lab file; "putnext lab new" writes one' : didYouMean(name, known),
  })
}

/** The links and modules of a running node that completion offers. */

import { isRemoteNode, kernelHostOf, resolveNode } from '../../../node/base/find-node.ts'
import { ControlClient } from '../../../node/control/client.ts'
import type { TypedLine } from '../command.ts'
import { interfacesOf } from '../names.ts'

/** Longest wait for the node's answer, in ms. The user's shell stands still meanwhile. */
const REPLY_MS = 1_000

/** @returns null for a node on another machine, where a question could make ssh prompt */
function localClient({ positionals: [node = ''], env }: TypedLine): ControlClient | null {
  const path = resolveNode(node, env)
  return isRemoteNode(path) ? null : new ControlClient(path, REPLY_MS, env)
}

/** The links of the node in the first argument. */
export async function linkNames(line: TypedLine): Promise<string[]> {
  const host = kernelHostOf(line.positionals[0] ?? '', line.env)
  if (host !== null) return interfacesOf(host.lab, host.name, line.env)
  return ((await localClient(line)?.links()) ?? []).map(({ name }) => name)
}

async function labelsOn(link: string | undefined, line: TypedLine): Promise<string[]> {
  const stream = (await localClient(line)?.plumbing())?.streams.find(({ name }) => name === link)
  return stream?.instances.flatMap(({ kind, label }) => (kind === 'module' ? label : [])) ?? []
}

/** For `--at LINK[/LABEL]`. */
export async function boundaryNames(line: TypedLine): Promise<string[]> {
  const [link, label] = line.current.split('/')
  if (label === undefined) return linkNames(line)
  return ['head', ...(await labelsOn(link, line))].map(one => `${link}/${one}`)
}

/** The modules on the link of `plumb NODE ACTION LINK`. */
export const plumbLabels = (line: TypedLine): Promise<string[]> => labelsOn(line.positionals[2], line)

/** For the words after `plumb NODE ACTION`. A module to push may be a file, so the shell completes that word. */
export async function plumbWords(line: TypedLine): Promise<string[]> {
  const [, action = '', ...words] = line.positionals
  if (words.length === 0) return action === 'reload' || action === 'modules' ? [] : linkNames(line)
  return words.length === 1 && (action === 'set' || action === 'remove') ? plumbLabels(line) : []
}

/** `lab new`, `lab draw`, `lab ping`: write a starter lab file, draw a lab, and show which nodes reach each other. */

import { existsSync } from 'node:fs'
import { readLab } from '../../../lab/file/lab-file.ts'
import { type Reached, sampleSize } from '../../../lab/inspect/all-pairs.ts'
import { openLab } from '../../../lab/kinds/open-lab.ts'
import { noSuchLab } from '../../../lab/netns/running-lab.ts'
import { LabDirectory } from '../../../lab/state/lab-directory.ts'
import { resolveLabName } from '../../../lab/state/targets.ts'
import { NoSuchLab } from '../../../node/base/find-node.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
import { tableText } from '../../../stack/base/text/table.ts'
import { similarFileHint } from '../../../stack/host/file/text-file.ts'
import { replaceFile } from '../../../stack/host/file/write-file.ts'
import { drawLab } from '../../view/drawing.ts'
import type { CommandRun } from '../command.ts'
import { EXIT_CHECK_FAILED, EXIT_DONE, UsageError } from '../exit-codes.ts'
import { parseVariables } from './set-option.ts'

/** Most nodes in a table. Wider tables are hard to read, so larger labs list only the failures. */
const TABLE_NODES = 12

export const starterLab = (name: string): string => `version: 1
name: ${/^(?:\d|true$|false$|null$)/.test(name) ? `"${name}"` : name}

nodes:
  a: { services: [echo] }
  b: { services: [echo] }   # add ports: ["8080:80"] to reach its port 80 at localhost:8080
  c: { kind: linux }        # a host of the kernel's stack

links:
  - a -- b
  - { endpoints: [b, c], impair: { delay: 5ms } }
`

export const labNew: CommandRun = async ({ args, out }) => {
  const name = args.required('NAME')
  if (!/^[a-z0-9]([a-z0-9-]{0,13}[a-z0-9])?$/.test(name))
    throw new UsageError(
      `"${name}" is not a name for a lab`,
      '1 to 15 lower-case letters, digits and inner dashes',
    )
  const file = `${name}.yaml`
  if (existsSync(file) && !args.flag('force'))
    throw new StackError('ERR_ALREADY', `${file} is there already`, { hint: '--force overwrites it' })
  replaceFile(file, starterLab(name))
  out.report({ name, file }, file)
  out.note(`next: putnext lab up ${file}; putnext lab ping ${name}`)
}

export const labDraw: CommandRun = async ({ host, args, out }) => {
  const word = args.required('LAB')
  const settings = args.strings('set')
  const features = await host.features()
  const running =
    settings.length > 0 ? null : new LabDirectory(await resolveLabName(features, word)).readTopology()
  const isRead = running === null && (existsSync(word) || settings.length > 0)
  const topology = isRead ? readLab(features, word, { variables: parseVariables(settings) }) : running
  if (topology === null) {
    const similar = similarFileHint(word)
    if (similar.hint === undefined) throw noSuchLab(word)
    throw new NoSuchLab(`there is no lab or file ${word}`, similar)
  }
  const picture = drawLab(topology)
  const file = args.string('output')
  if (file === undefined) return out.report({ name: topology.name, picture }, picture.trimEnd())
  replaceFile(file, picture)
  out.report({ name: topology.name, file }, file)
}

export const labPing: CommandRun = async invocation => {
  const { args, out } = invocation
  const features = await invocation.host.features()
  const lab = await openLab(features, await resolveLabName(features, args.required('LAB')))
  const reexecCode = await lab.enter(invocation)
  if (reexecCode !== null) return reexecCode
  const { name, topology } = lab
  const sample = sampleSize(topology, args.number('sample'))
  const results = await out.waitFor(`the nodes of ${name} to ping each other`, lab.ping(sample, invocation))
  const lost = results.filter(({ isReached }) => !isReached)
  const names = topology.nodes.filter(({ kind }) => kind !== 'switch').map(node => node.name)
  const stopped = [...new Set(lost.flatMap(one => one.stopped ?? []))]
  const retries = results.reduce((sum, one) => sum + (one.isReached ? one.lost : 0), 0)
  out.report(
    { name, asked: results.length, lost: lost.length, ...(sample !== null && { sample }), results },
    () => {
      const table = names.length > TABLE_NODES ? [] : [formatPingTable(names, results, out.columns)]
      const stoppedNotes = stopped.map(node => `${node} is not running`)
      const missing = lost
        .filter(one => one.stopped === null)
        .map(({ from, to, address }) => `${from} does not reach ${to} at ${address}`)
      const late = results.find(one => one.isReached && one.lost > 0)
      const resent =
        late === undefined
          ? []
          : [
              `${counted(retries, 'ping')} had to be repeated, as from ${late.from} to ${late.to}: ` +
                'a link lost them, or a host limited the rate of its ICMP messages',
            ]
      const summary = `${results.length - lost.length} of ${results.length} pings answered`
      const peerCount = names.length - 1
      const sum =
        sample === null
          ? `${summary}: each node pinged every other node at all its addresses`
          : `${summary} in a sample: each node pinged ${sample} of the ${peerCount} others; --sample ${peerCount} pings all pairs`
      return [...table, ...stoppedNotes, ...missing, ...resent, sum].join('\n')
    },
  )
  return lost.length === 0 ? EXIT_DONE : EXIT_CHECK_FAILED
}

/** Formats ping times in ms from each row's node to the first address of each column's node. */
function formatPingTable(names: readonly string[], results: readonly Reached[], width: number): string {
  const cell = (from: string, to: string): string => {
    const found = results.find(one => one.from === from && one.to === to)
    if (found === undefined) return '.'
    if (!found.isReached) return '-'
    return found.milliseconds!.toFixed(1)
  }
  return tableText(
    [['ms', ...names], ...names.map(from => [from, ...names.map(to => cell(from, to))])],
    width,
  )
}

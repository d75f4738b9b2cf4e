/**
 * A program that writes the entries of a lab's kernels, a list on each line: their connections, and the counts and
 * packets of kernel hosts. Its arguments are the lab, the state directory and optionally `--no-packets`. It ends when
 * its input does.
 */

import { RunningLab } from '../../lab/netns/running-lab.ts'
import { nodesHere } from '../../lab/topology/placement.ts'
import type { TimelineEntry } from '../../node/watch/entries.ts'
import { hostNowUs } from '../../node/watch/host-clock.ts'
import { StackError } from '../../stack/base/errors.ts'
import { loadShim } from '../../stack/host/shim.ts'
import { finding } from './feed.ts'
import { HostTap } from './host-tap.ts'
import { kernelSampler } from './kernel-connections.ts'
import { KernelCounts } from './kernel-counts.ts'
import { VIEW_PORT } from './service/declaration.ts'

const PACKETS_MS = 100
const COUNTS_MS = 250

const [name, state, option] = process.argv.slice(2)
// It only reads the kernels, and so needs no feature.
const lab = new RunningLab([], name!, loadShim(), state)
const { nodes } = lab.topology
const view = nodes.map(({ services }) => services['view']).find(Boolean) as { port?: number } | undefined
const hiddenPort = view === undefined ? -1 : (view.port ?? VIEW_PORT)

/** Calls `read` now, at each interval, and at the end. Writing blocks while the reader is behind. */
function report(ms: number, read: () => readonly TimelineEntry[]): void {
  const send = (): void => write(read())
  send()
  setInterval(send, ms)
  process.stdin.prependListener('end', send)
}

function write(entries: readonly TimelineEntry[]): void {
  if (entries.length > 0) process.stdout.write(`${JSON.stringify(entries)}\n`)
}

/** @returns the refusal if there is no tap */
function openTap(node: string): HostTap | StackError {
  try {
    return new HostTap(lab, node, hiddenPort)
  } catch (error) {
    if (error instanceof StackError) return error
    throw error
  }
}

/** Follows a host also into a new namespace, which lacks its links at first. */
function tapHost(node: string): void {
  let tap = openTap(node)
  if (tap instanceof StackError) return write(finding(tap.message, true))
  report(PACKETS_MS, () => {
    if (tap instanceof StackError) tap = openTap(node)
    if (tap instanceof StackError) return []
    const entries = tap.take()
    if (tap.isOutdated) {
      tap.close()
      tap = openTap(node)
    }
    return entries
  })
}

process.stdin.on('end', () => process.exit()).resume()
process.stdout.on('error', () => process.exit())
report(PACKETS_MS, kernelSampler(lab, hiddenPort))
const counts = new KernelCounts(lab)
report(COUNTS_MS, () => counts.read(hostNowUs()))
if (option !== '--no-packets')
  for (const { name, kind } of nodesHere(lab.topology)) if (kind === 'linux') tapHost(name)

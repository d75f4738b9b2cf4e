/** The TCP connections of a lab's kernels: those of kernel hosts, and of the Linux programs of stack nodes. */
import { existsSync } from 'node:fs'
import type { RunningLab } from '../../lab/netns/running-lab.ts'
import { FlowNameReader } from '../../lab/state/flow-name-file.ts'
import { nodesHere } from '../../lab/topology/placement.ts'
import { ConnectionReports } from '../../node/watch/connection-reports.ts'
import type { TimelineEntry } from '../../node/watch/entries.ts'
import { hostNowUs } from '../../node/watch/host-clock.ts'
import { kernelConnections } from '../../stack/host/netlink/tcp-diag.ts'
import { finding } from './feed.ts'

/** The pause after a round is at least this many times its processor time. So a large lab is sampled less often. */
const PAUSE_FACTOR = 10
/** Rounds that a host without connections is left out: the kernel walks its whole table for each list. */
const EMPTY_SKIP_ROUNDS = 1
/** Failures in a row that become a finding. A namespace that is being replaced causes a few. */
const FAILURES_REPORTED = 5

/** @returns a function that gives the entries that are due */
export function kernelSampler(lab: RunningLab, hiddenPort: number): () => TimelineEntry[] {
  const flowNames = new FlowNameReader(lab.directory)
  const hosts = nodesHere(lab.topology).map(({ name }) => ({
    name,
    reports: new ConnectionReports(name, hiddenPort, flowNames.at(name)),
    failures: 0,
    rests: 0,
  }))
  const sample = (host: (typeof hosts)[number]): TimelineEntry[] => {
    if (host.rests-- > 0) return []
    const path = lab.namespacePath(host.name)
    try {
      const samples = kernelConnections(lab.site.shim, path)
      host.failures = 0
      host.rests = samples.samples.length === 0 ? EMPTY_SKIP_ROUNDS : 0
      return host.reports.take(samples, hostNowUs())
    } catch (error) {
      if (!existsSync(path) || ++host.failures !== FAILURES_REPORTED) return []
      return finding(`${host.name}: ${(error as Error).message}`, true)
    }
  }
  let nextUs = 0
  return () => {
    if (hostNowUs() < nextUs) return []
    const before = process.cpuUsage()
    flowNames.update()
    const entries = hosts.flatMap(sample)
    const { user, system } = process.cpuUsage(before)
    nextUs = hostNowUs() + PAUSE_FACTOR * (user + system)
    return entries
  }
}

/**
 * Goodput and fairness over a link with loss, delay and reordering. The link is a Putnext node that routes between two
 * namespaces. The sender is our stack or the kernel; the receiver is always the kernel.
 */
import { jainIndex } from '../../../lab/base/jain-index.ts'
import { setSysctl } from '../../../stack/host/sysctl.ts'
import { PORT_DISCARD } from '../end/services.ts'
import type { Arm, ArmProcess, LoadTimes } from '../harness/harness.ts'
import { toGbitPerSecond } from '../harness/loads.ts'
import { runPeer } from '../harness/peers.ts'
import { EndProcess, NodeProcess, sendFrom } from '../harness/processes.ts'
import type { BenchSite } from '../harness/site.ts'
import { service } from './tcp-arms.ts'

/** Options of the "impair" module in the direction of the receiver. The delay applies in both directions. */
export type Impairment = Readonly<Record<string, string | number>>

const NEAR_KERNEL = '10.78.1.1'
const FAR_KERNEL = '10.78.2.1'
const ONE_WAY = '10ms'
/** Warm-up in seconds, to let the TCP windows open. */
const WARMUP_SECONDS = 3

interface Link {
  readonly parts: readonly ArmProcess[]
  /** @returns Gbit/s of each stream */
  fromStack(times: LoadTimes, connections: number): Promise<readonly number[]>
  fromKernel(times: LoadTimes, connections: number): Promise<readonly number[]>
}

function makeLink(site: BenchSite, label: string, impairment: Impairment): Link {
  const [near, far] = [site.namespace(`${label}near`), site.namespace(`${label}far`)]
  for (const { shim, namespace } of [near, far]) {
    setSysctl(shim, namespace, 'net.ipv4.tcp_congestion_control', 'cubic')
    setSysctl(shim, namespace, 'net.ipv4.ip_forward', 1)
    // Do not carry cached TCP metrics from one round to the next.
    setSysctl(shim, namespace, 'net.ipv4.tcp_no_metrics_save', 1)
  }
  const link = (
    name: string,
    { namespace }: { namespace: string },
    net: string,
    to: string,
    out: Impairment,
  ) => ({
    name,
    driver: 'tun' as const,
    // Turn offload off: merged packets would be dropped and delayed as one.
    offload: 'off' as const,
    txqueuelen: 20_000,
    modules: [{ impair: { direction: 'out', delay: ONE_WAY, ...out } }],
    netns: namespace,
    addresses: [`${net}.2/24`],
    kernel: { addresses: [`${net}.1/24`], routes: [{ to, via: `${net}.2` }] },
  })
  const router = new NodeProcess({
    directory: site.directoryOf(label),
    config: {
      version: 1,
      name: 'router',
      forwarding: true,
      links: [
        link('near0', near, '10.78.1', '10.78.2.0/24', { limit: 10_000 }),
        link('far0', far, '10.78.2', '10.78.0.0/16', impairment),
      ],
      routes: [{ to: '10.78.3.0/24', via: NEAR_KERNEL }],
    },
  })
  const stack = new EndProcess(near, {
    stack: {
      namespace: near.namespace,
      device: 'stack0',
      address: '10.78.3.2',
      peer: '10.78.3.1',
      isRouted: true,
    },
    program: { by: 'messages', peer: FAR_KERNEL, isRepeated: true },
  })
  const warm = (times: LoadTimes): LoadTimes => ({ ...times, warmupSeconds: WARMUP_SECONDS })
  return {
    parts: [router, service(far, 'sink', FAR_KERNEL, PORT_DISCARD), stack],
    fromStack: async (times, connections) => {
      if (connections === 0) return []
      const { each, seconds } = await sendFrom(stack, warm(times), connections)
      return each.map(bytes => toGbitPerSecond(bytes, seconds))
    },
    fromKernel: (times, connections) => {
      const args = ['send', FAR_KERNEL, String(PORT_DISCARD)]
      const one = async (): Promise<number> => {
        // The peer rounds its rate to 1 Mbit/s, which is too coarse with loss.
        const { bytes, seconds } = await runPeer(near, 'tcp-load', args, warm(times))
        return toGbitPerSecond(bytes!, seconds!)
      }
      return Promise.all(Array.from({ length: connections }, one))
    },
  }
}

/** The arm that measures the goodput of a single stream. */
export function goodputArm(site: BenchSite, label: string, name: 'stack' | 'kernel', given: Impairment): Arm {
  const { parts, fromStack, fromKernel } = makeLink(site, `${label}${name}`, given)
  return {
    name,
    title: name === 'stack' ? 'Putnext' : 'Linux, CUBIC',
    parts,
    run: async times => {
      const [gbit] = await (name === 'stack' ? fromStack : fromKernel)(times, 1)
      return { 'Mbit/s': gbit! * 1_000 }
    },
  }
}

const sumOf = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0)

const FLOWS = 8

const FAIRNESS = {
  alone: ['8 streams of ours', FLOWS, 0],
  beside: ['8 streams of ours beside 8 of Linux', FLOWS, FLOWS],
  kernel: ['8 streams of Linux', 0, FLOWS],
} as const

/** Runs eight Putnext streams, eight kernel streams, or both. The kernel streams alone are the baseline. */
export function fairnessArm(site: BenchSite, name: keyof typeof FAIRNESS, given: Impairment): Arm {
  const [title, ownFlows, kernelFlows] = FAIRNESS[name]
  const { parts, fromStack, fromKernel } = makeLink(site, `fair${name}`, given)
  return {
    name,
    title,
    parts,
    run: async times => {
      const [own, kernel] = await Promise.all([fromStack(times, ownFlows), fromKernel(times, kernelFlows)])
      const index = jainIndex([...own, ...kernel]) ?? 0
      return { 'Jain index': index, 'our Gbit/s': sumOf(own), 'their Gbit/s': sumOf(kernel) }
    },
  }
}

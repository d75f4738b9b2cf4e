/** The network of a measurement: its namespaces, and how the ends in them reach each other. */
import { readFileSync } from 'node:fs'
import { StackError } from '../../../stack/base/errors.ts'
import type { BypassOptions } from '../../../stack/driver/bypass.ts'
import { setSysctl } from '../../../stack/host/sysctl.ts'
import type { StackOptions } from '../end/stack.ts'
import type { Arm } from './harness.ts'
import { atEnd, type PeerSite } from './peers.ts'
import { getPlacement } from './placement.ts'
import { checkedStream, EndProcess } from './processes.ts'
import type { BenchSite } from './site.ts'

/** Configures the kernel as documented for the C peers: no pacing, and windows too large to limit throughput. */
export function tuneKernel({ shim, namespace }: PeerSite, congestion: 'reno' | 'cubic' = 'reno'): void {
  setSysctl(shim, namespace, 'net.ipv4.tcp_congestion_control', congestion)
}

/**
 * Makes new devices in this namespace steer packets to the processor of the namespace's end, as on a separate machine.
 * Otherwise the kernel handles packets on the sender's processor and frees retained buffers there, so the next packets
 * use cache-cold memory. Kernels before 6.3 lack this setting.
 * @see Documentation/networking/scaling.rst, Receive Packet Steering
 */
export function steerPackets({ shim, namespace, end }: PeerSite): void {
  const processor = end === undefined ? undefined : getPlacement()?.[end]
  if (processor === undefined) return
  const mask = (1 << processor) >>> 0
  const words = `${mask.toString(16)}${',00000000'.repeat(processor >> 5)}`
  try {
    setSysctl(shim, namespace, 'net.core.rps_default_mask', words)
  } catch (error) {
    if ((error as StackError).code !== 'ERR_NOT_FOUND') throw error
  }
}

const ALLOWED = '/proc/sys/net/ipv4/tcp_allowed_congestion_control'

/**
 * Checks that CUBIC is permitted: a namespace may use only the algorithms that the initial namespace allows. That
 * setting is machine-wide, so this does not change it.
 * @param allowed - algorithm names separated by spaces
 * @throws StackError `ERR_PERMISSION`, with the command that permits CUBIC
 */
export function requireCubic(allowed: string = readFileSync(ALLOWED, 'utf8')): void {
  const names = allowed.trim().split(/\s+/)
  if (names.includes('cubic')) return
  const value = [...names, 'cubic'].join(' ')
  throw new StackError(
    'ERR_PERMISSION',
    'the kernel does not permit CUBIC in namespaces, and it is the yardstick',
    {
      hint: `sysctl -w net.ipv4.tcp_allowed_congestion_control="${value}", as root in the first namespace`,
    },
  )
}

/** Two namespaces joined by a veth pair. Each kernel forwards packets between the veth and a device. */
export interface Pair {
  readonly left: PeerSite
  readonly right: PeerSite
}

export const LEFT_STACK = '10.77.2.2'
export const RIGHT_STACK = '10.77.3.2'
const LEFT_KERNEL = '10.77.1.1'
export const RIGHT_KERNEL = '10.77.1.2'

/** @param label - lower-case letters @param prepare - called with the left end before it has a device */
function makePair(site: BenchSite, label: string, prepare: (left: PeerSite) => void): Pair {
  const left = atEnd(site.namespace(`${label}left`), 'near')
  const right = atEnd(site.namespace(`${label}right`), 'far')
  prepare(left)
  site.control(left.namespace, control => {
    control.createVeth('veth0', { name: 'veth0', namespace: right.namespace, up: true }, { up: true })
    control.addAddress('veth0', `${LEFT_KERNEL}/24`)
    control.addRoute({ to: '10.77.3.0/24', via: RIGHT_KERNEL })
  })
  site.control(right.namespace, control => {
    control.addAddress('veth0', `${RIGHT_KERNEL}/24`)
    control.addRoute({ to: '10.77.2.0/24', via: LEFT_KERNEL })
  })
  for (const peerSite of [left, right]) {
    setSysctl(peerSite.shim, peerSite.namespace, 'net.ipv4.ip_forward', 1)
    tuneKernel(peerSite)
  }
  return { left, right }
}

/** The stack at one end of a pair. */
export function pairStack({ namespace }: PeerSite, side: 'left' | 'right'): StackOptions {
  const net = side === 'left' ? '10.77.2' : '10.77.3'
  return { namespace, address: `${net}.2`, peer: `${net}.1`, isRouted: true }
}

/** Namespace pairs by name. Arms with the same name share a pair, but each recreates its ends and devices. */
const pairs = new WeakMap<BenchSite, Map<string, Pair>>()

export function ensurePair(site: BenchSite, label: string, prepare = (_left: PeerSite): void => {}): Pair {
  return pairs.getOrInsert(site, new Map()).getOrInsertComputed(label, () => makePair(site, label, prepare))
}

/** A stack between two devices, from one namespace to another; or Node's own sockets over the veth pair. */
export function pairArm(
  site: BenchSite,
  name: string,
  title: string,
  by: 'messages' | 'sockets',
  isKernel = false,
): Arm {
  const pair = ensurePair(site, name)
  const [left, right] = (['left', 'right'] as const).map(
    side =>
      new EndProcess(pair[side], {
        ...(isKernel ? {} : { stack: pairStack(pair[side], side) }),
        program: {
          by,
          peer: isKernel ? RIGHT_KERNEL : RIGHT_STACK,
          isRepeated: true,
          isServer: side === 'right',
        },
      }),
  ) as [EndProcess, EndProcess]
  return { name, title, parts: [right, left], ...checkedStream(left) }
}

/** Name of a cable's device. */
export const DEVICE = 'eth0'

interface Cable {
  readonly near: BypassOptions
  readonly far: BypassOptions
}

/**
 * Joins two namespaces as a lab does, with a veth pair and shared memory for large frames.
 * @param number - unique for each cable
 */
export function cable(
  site: BenchSite,
  from: PeerSite,
  to: PeerSite,
  number: number,
  farDevice = DEVICE,
): Cable {
  site.control(from.namespace, control =>
    control.createVeth(DEVICE, { name: farDevice, namespace: to.namespace, up: true }, { up: true }),
  )
  const folder = site.memory
  const [there, back] = [2 * number, 2 * number + 1]
  return { near: { folder, out: there, in: back }, far: { folder, out: back, in: there } }
}

/** A namespace whose kernel routes between its devices. */
export function routingSite(site: BenchSite, label: string): PeerSite {
  const peerSite = site.namespace(label)
  setSysctl(peerSite.shim, peerSite.namespace, 'net.ipv4.ip_forward', 1)
  // Lift the limit of one ICMP unreachable per second: a benchmark may stop a node every other second.
  setSysctl(peerSite.shim, peerSite.namespace, 'net.ipv4.icmp_ratelimit', 0)
  return peerSite
}

/** The first boot of a machine: opens a way to the network, and tries to enrol until the time is over. */

import { accessSync, constants, mkdirSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import { checkNodeConfig } from '../../node/config/config.ts'
import type { Features } from '../../node/features.ts'
import { dhcpOf } from '../../node/links/dynamic-addresses.ts'
import { Node } from '../../node/node.ts'
import { backoff } from '../../stack/base/delay.ts'
import { StackError } from '../../stack/base/errors.ts'
import { writeError } from '../../stack/host/file/write-file.ts'
import type { SocketHost } from '../../stack/socket/host.ts'
import { LEASE_FILE } from './boot-files.ts'
import { type Enrolment, type EnrolmentContext, enrol, isTransient, nameOfMac } from './enrol.ts'

const LINK = 'lan'
/** Pauses between attempts, in ms: each is twice the one before. */
const PAUSE_FIRST_MS = 250
const PAUSE_MAX_MS = 4_000

/** The sockets of a machine that is no node yet. */
interface BareHost extends AsyncDisposable {
  readonly host: SocketHost
  /** @returns the boot service that DHCP names, or '' @throws StackError `ERR_TIMED_OUT` without an address */
  offered(): string
}

interface BootAttempt extends Pick<EnrolmentContext, 'signal' | 'note'> {
  /** The network card that the node gets; undefined to use the kernel's sockets. */
  readonly device: string | undefined
  readonly timeoutMs: number
}

/** The link of a node that has a network card to itself, as its file has it. */
export function bootLink(device: string, mac: string): object {
  return { name: LINK, driver: 'ethernet', device, mac, dhcp: true, leaseFile: LEASE_FILE, eager: true }
}

export async function firstBoot(
  features: Features,
  given: Enrolment,
  { device, timeoutMs, signal, note }: BootAttempt,
): Promise<void> {
  const { directory } = given
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 })
    accessSync(directory, constants.W_OK)
  } catch (error) {
    throw writeError(directory, error)
  }
  const end = performance.now() + timeoutMs
  if (device !== undefined) note(`asking for an address on ${device}, as ${given.mac}`)
  await using bare = await (device === undefined ? onMachine() : onDevice(features, given, device))
  for (let failures = 0, lastMessage = ''; ; failures++) {
    const pauseMs = backoff(PAUSE_FIRST_MS, PAUSE_MAX_MS, failures)
    try {
      return await enrol(features, given, { host: bare.host, offered: bare.offered(), signal, note })
    } catch (error) {
      signal.throwIfAborted()
      if (!isTransient(error) || performance.now() + pauseMs > end) throw error
      if (error.message !== lastMessage) note(`${error.message}; trying again`)
      lastMessage = error.message
    }
    await setTimeout(pauseMs, null, { signal }).catch(() => signal.throwIfAborted())
  }
}

async function onMachine(): Promise<BareHost> {
  const host = (await import('../../node/network/machine-sockets.ts')).machineSockets()
  return {
    host,
    offered: () => '',
    [Symbol.asyncDispose]: () => Promise.resolve(host[Symbol.asyncDispose]()),
  }
}

/** Runs a node that has only the link. Its lease passes to the real node in the lease file. */
async function onDevice(
  features: Features,
  { directory, links, mac, name }: Enrolment,
  device: string,
): Promise<BareHost> {
  const config = checkNodeConfig(features, { version: 1, name: name ?? nameOfMac(mac), guard: false, links })
  const node = await Node.open(features, config, { directory })
  node.loop.hold()
  const offered = (): string => {
    const { lease } = dhcpOf(node.links.get(LINK)!.stream)!
    if (lease !== null) return lease.bootUrl ?? ''
    throw new StackError('ERR_TIMED_OUT', `no DHCP server answers on ${device}`, {
      hint: 'check the cable, and that a node with services.boot or another DHCP server is on this network',
    })
  }
  return { host: node, offered, [Symbol.asyncDispose]: () => node[Symbol.asyncDispose]() }
}

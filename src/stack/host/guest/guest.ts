/** A guest: namespaces whose only way out is a TUN device, and the programs in them. It needs no node, and no root. */

import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { StackError } from '../../base/errors.ts'
import { linuxHint } from '../host-error.ts'
import { NSCD } from '../name-sources.ts'
import { explainNamespaceFailure, requireOwnProc } from '../namespace-failure.ts'
import type { HostRoute } from '../netlink/host-routes.ts'
import type { LinkControl } from '../netlink/links.ts'
import { guestFiles } from './files.ts'
import { GuestHelper, guestShim } from './helper.ts'
import { GuestLoopback } from './loopback.ts'
import { type GuestProgram, type GuestSpawnOptions, startInGuest } from './program.ts'
import { DEFAULT_SUBNETS, gatewayIn, guestIn, withPrefixLength } from './subnets.ts'
import { configureUnusedLink } from './unused-link.ts'

export { GuestStartError } from './errors.ts'
export { exitLike, type GuestExit, type GuestProgram, type GuestSpawnOptions } from './program.ts'

export interface GuestOptions {
  /** One subnet of each family. IPv6 is left out if the kernel lacks it. */
  readonly subnets?: readonly string[] | undefined
  /** Destinations with an MTU of their own. */
  readonly routes?: readonly HostRoute[] | undefined
  readonly mtu?: number | undefined
  /** Text of the guest's /etc/resolv.conf. */
  readonly resolvConf?: string | undefined
  /**
   * Texts that the guest sees in place of existing files, by absolute path. They are read-only, except directly in /etc.
   * A symbolic link is covered itself, and its target stays as it is.
   */
  readonly files?: Readonly<Record<string, string>> | undefined
  /** Files and directories to remove when the guest ends, even if this process is killed. */
  readonly temporary?: readonly string[] | undefined
  /** Gives the guest a `loopback`. */
  readonly divertsLoopback?: boolean | undefined
  /** Directories that look empty in the guest. */
  readonly hidden?: readonly string[] | undefined
}

export interface Guest {
  /** A process that lives in the guest's network for as long as the guest does. */
  readonly pid: number
  /** The TUN device, with virtio headers. The caller closes it, or the link that adopts it. */
  readonly descriptor: number
  /** The caller closes it, after the device. */
  readonly loopback: GuestLoopback | undefined
  /** Whether a packet waits in the device. */
  hasSent(): boolean
  /** @throws {@link GuestStartError} */
  spawn(command: string, args?: readonly string[], options?: GuestSpawnOptions): GuestProgram
  /** Kills all programs with their descendants, and waits until they are gone. */
  close(): Promise<void>
}

const DEVICE = 'tun0'
/** One packet for each connection. With the kernel's 500, many connections lose packets and retransmit in step. */
const QUEUE_PACKETS = 16_384

function configure(
  links: LinkControl,
  addresses: readonly string[],
  { routes = [], mtu = 1_500 }: GuestOptions,
): void {
  links.setUp('lo')
  links.set(DEVICE, { up: true, mtu, transmitQueueLength: QUEUE_PACKETS })
  configureUnusedLink(links, addresses)
  for (const address of addresses) links.addAddress(DEVICE, address)
  for (const to of new Set(addresses.map(address => (address.includes(':') ? '::/0' : '0.0.0.0/0'))))
    links.addRoute({ to, device: DEVICE })
  const copies = routes.map(route => ({ ...route, device: DEVICE }))
  links.addRoutes(copies, { replace: true })
}

/** @throws {@link StackError} with a hint, where namespaces or the TUN device are barred */
export function openGuest(options: GuestOptions = {}): Guest {
  if (process.platform !== 'linux')
    throw new StackError(
      'ERR_NOT_SUPPORTED',
      `a network for a program needs Linux, not ${process.platform}`,
      {
        hint: linuxHint(),
      },
    )
  requireOwnProc()
  const firstCwd = process.cwd()
  const temporary = (options.temporary ?? []).filter(path => path !== '').map(path => resolve(path))
  const { subnets = DEFAULT_SUBNETS } = options
  const hasV6 = existsSync('/proc/net/if_inet6')
  const addresses = subnets.flatMap(subnet =>
    hasV6 || !subnet.includes(':') ? withPrefixLength(guestIn(subnet)) : [],
  )
  const files = ['/etc/resolv.conf', options.resolvConf ?? `nameserver ${gatewayIn(subnets[0]!)}\n`]
  for (const [path, text] of Object.entries(guestFiles(options.files ?? {}, addresses)))
    files.push(resolve(path), text)
  const lists = [temporary, [], files, [NSCD, ...(options.hidden ?? [])].filter(existsSync)]
  const holder = new GuestHelper({
    lists,
    descriptors: 3,
    explain: (step, errno) =>
      explainNamespaceFailure('make a network for the program', { step, errno }, 'exec'),
  })
  const [descriptor, netlink, diag] = holder.descriptors as [number, number, number]
  const loopback = new GuestLoopback(netlink, diag, DEVICE)
  try {
    configure(loopback.links, addresses, options)
    // The kernel then removes the device with its namespace, in the background. Otherwise our exit would wait for that.
    guestShim().tunPersist(descriptor, 1)
  } catch (error) {
    void holder.close()
    loopback.close()
    guestShim().fdClose(descriptor)
    throw error
  }
  if (!options.divertsLoopback) loopback.close()
  const helpers = new Set([holder])
  return {
    pid: holder.pid,
    descriptor,
    loopback: options.divertsLoopback ? loopback : undefined,
    hasSent: () => guestShim().isReadable(descriptor) === 1,
    spawn(command, args = [], spawning = {}) {
      if (!holder.channel.writable)
        throw new StackError('ERR_STREAM_CLOSED', `cannot run ${command}: the network is closed`)
      const path = resolve(spawning.cwd ?? '.')
      // After "sudo -u", the user may be unable to follow the path of the working directory.
      const cwd = path === firstCwd && !existsSync(path) ? `/proc/${holder.programPid}/cwd` : path
      const { helper, program } = startInGuest(holder, temporary, [command, ...args], { ...spawning, cwd })
      helpers.add(helper)
      void helper.ended.then(() => helpers.delete(helper))
      return program
    },
    close: async () => void (await Promise.all([...helpers].map(helper => helper.close()))),
  }
}

/** The first run of `putnext node boot`: opens a way to the network, and tries to enrol until the time is over. */

import { accessSync, constants, mkdirSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import { bootServiceUrl } from '../../../../distributed/parts/boot/boot-answer.ts'
import { LEASE_FILE } from '../../../../distributed/parts/boot/boot-files.ts'
import { type Enrolment, enrol, mayPass, nameOfMac } from '../../../../distributed/parts/boot/enrol.ts'
import { readKeyWord } from '../../../../distributed/trust/signatures/key-word.ts'
import { checkNodeConfig } from '../../../../node/config/config.ts'
import { dhcpOf } from '../../../../node/links/lease-file.ts'
import { isReachable } from '../../../../node/network/live-addresses.ts'
import { Node } from '../../../../node/node.ts'
import { backoff } from '../../../../stack/base/delay.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { isHostMac, parseMac } from '../../../../stack/base/mac.ts'
import { LinkControl } from '../../../../stack/host/links.ts'
import { loadShim } from '../../../../stack/host/shim.ts'
import { stableMac } from '../../../../stack/host/stable-mac.ts'
import { writeError } from '../../../../stack/host/write-error.ts'
import type { SocketHost } from '../../../../stack/socket/host.ts'
import type { Invocation } from '../../../cli/command.ts'
import { UsageError } from '../../../cli/exit-codes.ts'
import { joinCodeOf } from '../ca/join-code.ts'
import { rootFingerprint } from '../remote/root-fingerprint.ts'

const LINK = 'lan'
const TIMEOUT_MS = 120_000
/** Pauses between attempts, in ms: each is twice the one before. */
const PAUSE_FIRST_MS = 250
const PAUSE_MAX_MS = 4_000

/** The sockets of a machine that is no node yet. */
interface BareHost extends AsyncDisposable {
  readonly host: SocketHost
  /** @returns the boot service that DHCP names, or '' @throws StackError `ERR_TIMED_OUT` without an address */
  offered(): string
}

export async function firstBoot(invocation: Invocation, directory: string): Promise<void> {
  const { args, out, signal } = invocation
  const given = enrolmentOf(invocation, directory)
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 })
    accessSync(directory, constants.W_OK)
  } catch (error) {
    throw writeError(directory, error)
  }
  const end = performance.now() + (args.number('timeout') ?? TIMEOUT_MS)
  const device = args.string('device')
  if (device !== undefined) out.note(`asking for an address on ${device}, as ${given.mac}`)
  await using bare = await (device === undefined ? onMachine() : onDevice(given, device))
  const note = (text: string): void => out.note(text)
  for (let failures = 0, shown = ''; ; failures++) {
    const pauseMs = backoff(PAUSE_FIRST_MS, PAUSE_MAX_MS, failures)
    try {
      return await enrol(given, { host: bare.host, offered: bare.offered(), signal, note })
    } catch (error) {
      signal.throwIfAborted()
      if (!mayPass(error) || performance.now() + pauseMs > end) throw error
      if (error.message !== shown) note(`${error.message}; trying again`)
      shown = error.message
    }
    await setTimeout(pauseMs, null, { signal }).catch(() => signal.throwIfAborted())
  }
}

function enrolmentOf({ args, host }: Invocation, directory: string): Enrolment {
  const [device, boot, root] = [args.string('device'), args.string('boot'), args.string('root')]
  const code = joinCodeOf(args, host)
  if (code !== undefined && root === undefined)
    throw new UsageError(
      '--code needs --root: without it, any server could pose as the authority',
      '"putnext ca code NAME" prints both',
    )
  if (boot !== undefined) bootServiceUrl(boot)
  const mac = args.string('mac')?.toLowerCase() ?? cardMac(device) ?? stableMac('', device ?? '', directory)
  const parsed = parseMac(mac)
  if (parsed === null || !isHostMac(parsed))
    throw new UsageError(`${mac} is not the hardware address of one host`, 'write --mac as 02:00:5e:10:00:01')
  const labels = args.strings('label').map(text => {
    const [, key, value] = /^([^=]+)=(.+)$/.exec(text) ?? []
    if (key === undefined)
      throw new UsageError(`--label ${text} is not KEY=VALUE`, 'write it as --label role=web')
    return [key, value!] as const
  })
  const link = { name: LINK, driver: 'ethernet', device, mac, dhcp: true, leaseFile: LEASE_FILE, eager: true }
  return {
    directory,
    mac,
    boot,
    code,
    name: args.string('name'),
    authority: args.string('authority'),
    links: device === undefined ? [] : [link],
    centre: args.strings('centre').flatMap(text => text.split(',')),
    root: root === undefined ? undefined : rootFingerprint(root),
    labels: Object.fromEntries(labels),
    trusted: args.strings('trusted').map(key => readKeyWord(key, '.')),
  }
}

/** @returns the card's own hardware address, unless the kernel uses the card too */
function cardMac(device: string | undefined): string | null {
  if (device === undefined) return null
  using control = new LinkControl(loadShim())
  const { hardwareAddress } = control.get(device)
  if (control.addresses(device).some(isReachable) || hardwareAddress.length !== 6) return null
  return Buffer.from(hardwareAddress).toString('hex').match(/../g)!.join(':')
}

async function onMachine(): Promise<BareHost> {
  const host = (await import('../../../../node/network/machine-sockets.ts')).machineSockets()
  return {
    host,
    offered: () => '',
    [Symbol.asyncDispose]: () => Promise.resolve(host[Symbol.asyncDispose]()),
  }
}

/** Runs a node that has only the link. Its lease passes to the real node in the lease file. */
async function onDevice({ directory, links, mac, name }: Enrolment, device: string): Promise<BareHost> {
  const config = checkNodeConfig({ version: 1, name: name ?? nameOfMac(mac), guard: false, links })
  const node = await Node.start(config, { directory })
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

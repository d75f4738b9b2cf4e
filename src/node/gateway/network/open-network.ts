/**
 * Opens a network for programs, for `putnext exec` and `startNetwork`. It loads no stack, so that a program can begin
 * while its node starts. Its packets wait in the device until then.
 */

import { realpathSync } from 'node:fs'
import { tmpdir } from 'node:os'
import {
  type Guest,
  type GuestProgram,
  type GuestSpawnOptions,
  openGuest,
} from '../../../stack/host/guest/guest.ts'
import { gatewayIn } from '../../../stack/host/guest/subnets.ts'
import type { FaultEvent } from '../faults/fault-events.ts'
import type { WarnOfFault } from '../faults/fault-options.ts'
import type { MockRoot } from '../mocks/mock-root.ts'
import { guestResolvConf, withoutSearchList } from '../names/dns-host.ts'
import type { GuestNode, GuestNodeOptions, NodeCode } from './guest-node.ts'
import { planRouting } from './guest-routes.ts'

/** With a `name`, the node has a control port, so that commands and the page find it. */
export interface NetworkPlan extends Omit<GuestNodeOptions, 'root' | 'control'> {
  /** Events, whose times count from the first `spawn`. The node must run by then. */
  readonly timed?: readonly FaultEvent[] | undefined
}

/** The caller loads the node's code, since it chooses the features that a node has. */
export type LoadNodeCode = () => Promise<NodeCode>

export class OpenNetwork {
  readonly root: MockRoot | null
  /** Null until `startNode` has succeeded. */
  running: GuestNode | null = null
  private readonly plan: NetworkPlan
  private readonly load: LoadNodeCode
  private readonly guest: Guest
  private mayWarn = false
  private closing: Promise<void> | null = null

  constructor(plan: NetworkPlan, load: LoadNodeCode, guest: Guest, root: MockRoot | null) {
    this.plan = plan
    this.load = load
    this.guest = guest
    this.root = root
  }

  get subnets(): readonly string[] {
    return this.plan.subnets!
  }

  /** True if the node must start although the program has ended: to send its packets, or to warn of a fault. */
  get needsNode(): boolean {
    return this.mayWarn || this.guest.hasSent()
  }

  /** Diverts the loopback's packets for host ports and faults, before a program can send one. */
  async divertLoopback(faults: readonly Record<string, unknown>[]): Promise<void> {
    const { hostPorts = [], allow } = this.plan
    if (faults.length + hostPorts.length === 0 && allow === undefined) return
    const { divertAtStart } = await import('../loopback/loopback-ports.ts')
    this.mayWarn = !divertAtStart(this.guest.loopback!, this.plan, faults) || faults.length > 0
  }

  async startNode(more: Pick<NetworkPlan, 'events' | 'onError'> = {}): Promise<GuestNode> {
    const { plan, root } = this
    const { startGuestNode } = await this.load()
    this.running = await startGuestNode(this.guest, {
      ...plan,
      ...more,
      root,
      control: plan.name !== undefined,
    })
    this.running.player.add(plan.timed ?? [])
    return this.running
  }

  /** @throws GuestStartError */
  spawn(command: string, args: readonly string[], options: GuestSpawnOptions): GuestProgram {
    const given = options.env ?? process.env
    const env = this.plan.connect && !this.plan.through ? withoutSearchList(given) : given
    const program = this.guest.spawn(command, args, {
      ...options,
      env: this.root?.environment(env, options.cwd) ?? env,
    })
    this.running?.player.start()
    return program
  }

  /** Kills the programs, delivers the data that they have sent for at most `limitMs`, and ends the node. */
  close(limitMs?: number): Promise<void> {
    this.running?.player.stop()
    // Descendants end first, so that their connections end too. The device keeps the namespace's sockets alive.
    this.closing ??= this.guest
      .close()
      .finally(() => this.running?.close(limitMs))
      .finally(() => this.guest.loopback!.close())
      .finally(() => this.root?.close())
    return this.closing
  }
}

/** Paths that a guest must remove or hide for the control ports of nodes. */
async function controlFiles(plan: NetworkPlan): Promise<{ temporary: string[]; hidden: string[] }> {
  const { allow, connect, name, through } = plan
  if ((name ?? through) === undefined) return { temporary: [], hidden: [] }
  const { controlSocketPath, ensureStateDirectory } = await import('../../base/state-dir.ts')
  const { assertFree } = await import('../../../stack/host/socket-file.ts')
  const temporary = name === undefined ? [] : [controlSocketPath(name)]
  // The end of this guest would remove another node's socket.
  for (const path of temporary) await assertFree(path)
  if ((allow ?? connect) === undefined) return { temporary, hidden: [] }
  // Through the control port of its nodes, a program could lift its rules.
  const state = realpathSync(ensureStateDirectory())
  const isNeeded = [process.cwd(), tmpdir()].some(path => `${path}/`.startsWith(`${state}/`))
  return { temporary, hidden: isNeeded ? [] : [state] }
}

/** A bad fault is refused before a program starts, and a doubtful one gets its warning even if no node starts. */
async function checkFaults(
  { impair, modules, timed }: NetworkPlan,
  warn: WarnOfFault,
): Promise<Record<string, unknown>[] | undefined> {
  if ((impair ?? modules ?? timed) === undefined) return undefined
  const { readFaults, refuseOrphanModuleKeys, warnOfValues } = await import('../faults/fault-options.ts')
  const faults = readFaults(impair || [])
  refuseOrphanModuleKeys(modules)
  warnOfValues({ faults, modules, events: timed }, warn)
  return faults
}

/** @throws StackError for bad options, and where user namespaces or the TUN device are barred; nothing stays open then */
export async function openNetwork(
  plan: NetworkPlan,
  load: LoadNodeCode,
  warn: WarnOfFault,
): Promise<OpenNetwork> {
  const impair = await checkFaults(plan, warn)
  const { temporary, hidden } = await controlFiles(plan)
  const hosts = plan.connect && (await import('../names/guest-hosts.ts')).guestHosts()
  const { subnets, routes } = await planRouting(plan)
  const root = plan.connect === undefined ? null : await (await load()).openMockRoot()
  try {
    const resolvConf = guestResolvConf(gatewayIn(subnets[0]!), plan)
    const guest = openGuest({
      subnets,
      routes,
      mtu: plan.mtu,
      resolvConf,
      hidden,
      files: { ...root?.files, ...hosts?.files },
      divertsLoopback: true,
      temporary: temporary.concat(root?.folder ?? []),
    })
    const network = new OpenNetwork(
      { ...plan, subnets, impair, hostsAliases: hosts?.aliases },
      load,
      guest,
      root,
    )
    await network.divertLoopback(impair ?? [])
    return network
  } catch (error) {
    root?.close()
    throw error
  }
}

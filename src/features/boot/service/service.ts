/**
 * A running boot service: its DHCP, TFTP and HTTP servers, and the list of its machines. Its HTTP server takes 64
 * connections per client address, and resets one that needs more than 30 s for 128 KiB.
 */

import type { ClusterServiceContext } from '../../../distributed/serving/cluster-service.ts'
import type { StateFile } from '../../../distributed/serving/state-file.ts'
import { readKeyWord } from '../../../distributed/trust/signatures/encoded-key.ts'
import { WebServer } from '../../../node/services/http1/server.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { trustOf } from '../../../stack/transport/trust.ts'
import { centre } from '../../centre/service/declaration.ts'
import { CENTRE_PORT } from '../../centre/service/protocol/settings.ts'
import { authority } from '../../trust/service/authority/declaration.ts'
import { type FileOpener, fileOpener } from './boot-files.ts'
import { INITRD_FILE, IPXE_FILES, KERNEL_FILE } from './contract.ts'
import { DhcpServer } from './dhcp-server.ts'
import { BootPages, type PagesSetup } from './http-pages.ts'
import { type LeaseTables, openLeases } from './lease-file.ts'
import { BootMachines, type BootStep } from './machines.ts'
import { ServedLinks } from './served-links.ts'
import { type BootConfig, subnetsOf } from './settings.ts'
import { TftpServer } from './tftp-server.ts'

/** Shortest time between two warnings of one kind, in ms. */
const WARNING_MS = 10_000

/** A machine that is listed, has a lease, or has asked since the service started. Times are in ms since 1970. */
export interface BootLeaseRow {
  readonly mac: string
  /** Null if the machine is not admitted. */
  readonly name: string | null
  /** The name that the client sent; empty if none. */
  readonly hostName: string
  readonly address: string | null
  readonly state: 'offered' | 'bound' | 'declined' | 'ended' | null
  readonly untilMs: number | null
  readonly step: BootStep | null
  readonly stepMs: number | null
}

export interface BootListing {
  readonly dhcp: 'server' | 'proxy' | 'off'
  readonly links: readonly string[]
  readonly nowMs: number
  readonly leases: readonly BootLeaseRow[]
}

export class BootService {
  private readonly config: BootConfig
  private readonly context: ClusterServiceContext
  private readonly machines: BootMachines
  private readonly links: ServedLinks
  private dhcp: DhcpServer | null = null
  private leases: StateFile<LeaseTables> | null = null
  /** The servers, by the prefix of their counters. */
  private readonly parts: [
    string,
    { readonly counters: Readonly<Record<string, number>>; close?(): void },
  ][] = []
  private readonly warnedMs = new Map<string, number>()

  private constructor(config: BootConfig, context: ClusterServiceContext) {
    this.config = config
    this.context = context
    this.machines = new BootMachines(config)
    this.links = new ServedLinks(config, context)
  }

  /** @throws StackError `ERR_BAD_CONFIG`, or the error of a file or a port */
  static async start(config: BootConfig, context: ClusterServiceContext): Promise<BootService> {
    const service = new BootService(config, context)
    try {
      await service.listen()
      return service
    } catch (error) {
      await service.close()
      throw error
    }
  }

  private async listen(): Promise<void> {
    const { config, context, machines, links } = this
    const { runtime } = context.host
    const issuing = context.find(authority)?.running.service ?? null
    if (
      issuing === null &&
      trustOf(runtime) !== null &&
      (machines.listed.size > 0 || config.anyone !== false)
    )
      throw new StackError(
        'ERR_BAD_CONFIG',
        'services.boot: with "trust", machines need codes, and this node is not a CA',
        {
          hint: 'move the service to the node that has services.authority',
        },
      )
    const shared = sharedPart(config, context)
    const folder = context.path(config.directory)
    await context.disk.makeFolder(folder)
    if (subnetsOf(config).length > 0) this.leases = await openLeases(config, context.disk, folder)
    const open = this.reportingMissing(fileOpener(context.disk, folder), folder)
    const pages = new BootPages({
      config,
      machines,
      links,
      open,
      shared,
      authority: issuing,
      wallMs: runtime.wallMs,
    })
    this.parts.push(['http', pages])
    this.parts.push([
      'http',
      new WebServer(runtime, { port: config.port, service: null }, null, request => pages.answer(request)),
    ])
    this.parts.push(['tftp', new TftpServer(runtime, links, open)])
    if (config.dhcp === false) return
    const setup = { subnets: this.leases?.state.subnets ?? [], machines, port: config.port, warn: this.warn }
    const dhcp = new DhcpServer(runtime, setup, links, async () => this.leases?.save())
    this.dhcp = dhcp
    this.parts.push(['dhcp', dhcp])
    dhcp.listen()
  }

  /** Firmware also asks for optional files, so only those of the image cause a warning. */
  private reportingMissing(open: FileOpener, folder: string): FileOpener {
    const needed: readonly string[] = [KERNEL_FILE, INITRD_FILE, ...Object.values(IPXE_FILES)]
    return async path => {
      const file = await open(path)
      if (file === null && needed.includes(path))
        this.warn(
          'boot.no-file',
          `a machine needs ${folder}/${path}: copy it there, or run "putnext boot image"`,
        )
      return file
    }
  }

  private readonly warn = (event: string, text: string): void => {
    const nowMs = this.context.host.runtime.clock.now() / 1_000
    if (nowMs < (this.warnedMs.get(event) ?? Number.NEGATIVE_INFINITY) + WARNING_MS) return
    this.warnedMs.set(event, nowMs)
    this.context.warn(event, text)
  }

  get counters(): Readonly<Record<string, number>> {
    const kebab = (name: string): string => name.replace(/[A-Z]/g, letter => `-${letter.toLowerCase()}`)
    return Object.fromEntries(
      this.parts.flatMap(([prefix, { counters }]) =>
        Object.entries(counters).map(([name, count]) => [`${prefix}-${kebab(name)}`, count]),
      ),
    )
  }

  list(): BootListing {
    const { machines, config } = this
    const nowMs = this.dhcp?.nowMs() ?? this.context.host.runtime.wallMs()
    const rowOf = (mac: string): BootLeaseRow => {
      const [machine, seen] = [machines.find(mac), machines.seen.get(mac)]
      return {
        mac,
        name: machine?.name ?? null,
        hostName: '',
        address: machine?.address ?? null,
        state: null,
        untilMs: null,
        step: seen?.step ?? null,
        stepMs: seen?.atMs ?? null,
      }
    }
    const leased = (this.leases?.state.all ?? []).map(
      (lease): BootLeaseRow => ({
        ...rowOf(lease.mac),
        ...lease,
        state: lease.untilMs > nowMs ? lease.state : 'ended',
      }),
    )
    const otherMacs = new Set([...machines.listed.keys(), ...machines.seen.keys()])
    for (const { mac } of leased) otherMacs.delete(mac)
    return {
      dhcp: config.dhcp === false ? 'off' : config.dhcp === 'proxy' ? 'proxy' : 'server',
      links: this.links.names,
      nowMs,
      leases: [...leased, ...[...otherMacs].map(rowOf)],
    }
  }

  async close(): Promise<void> {
    for (const [, part] of this.parts) part.close?.()
    await this.leases?.close()
  }
}

/** The given centres and keys, or else the node's own. @throws StackError if a key cannot be read */
function sharedPart(config: BootConfig, context: ClusterServiceContext): PagesSetup['shared'] {
  const here = context.find(centre)?.options
  const keys = [config.trusted, here?.trusted, context.packageKeys].find(list => list?.length) ?? []
  const trusted = keys.map(key => readKeyWord(key, context.path('.')))
  const named = config.centre.length > 0 ? config.centre : (context.centres ?? [])
  if (named.length > 0 || here === undefined || here.kernel === true)
    return () => ({ trusted, centre: named })
  return local => ({ trusted, centre: [here.port === CENTRE_PORT ? local : `${local}:${here.port}`] })
}

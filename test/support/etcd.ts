/** One member of etcd, alone or with others, in a temporary folder; on the loopback interface by default. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { freePort } from './free-port.ts'
import type { TestTrust } from './trust.ts'
import { until } from './until.ts'

const ADDRESS = '127.0.0.1'

export interface EtcdStartOptions {
  /** Where it answers clients. */
  readonly address?: string
  /** One that is free by default. */
  readonly port?: number
  /** Starts it there, as in a namespace. */
  readonly inside?: <T>(act: () => T) => T
  /** Files for TLS on the client port, which then requires certificates. */
  readonly tls?: TestTrust
}

export class Etcd {
  readonly port: number
  private readonly folder = mkdtempSync(join(tmpdir(), 'putnext-etcd-'))
  private readonly peerPort: number
  private child: ChildProcess | null = null
  private said = ''

  private readonly address: string
  private readonly tls: TestTrust | undefined
  private readonly inside: <T>(act: () => T) => T

  /** Of the whole cluster, itself too. */
  private cluster: readonly Etcd[] = [this]

  private constructor(port: number, peerPort: number, place: EtcdStartOptions) {
    this.address = place.address ?? ADDRESS
    this.inside = place.inside ?? (act => act())
    this.tls = place.tls
    this.port = port
    this.peerPort = peerPort
  }

  static async start(place: EtcdStartOptions = {}): Promise<Etcd> {
    const etcd = new Etcd(place.port ?? (await freePort()), await freePort(), place)
    await etcd.start()
    return etcd
  }

  /** Several that have one cluster, at one address. */
  static async startCluster(count: number, place: Omit<EtcdStartOptions, 'port'> = {}): Promise<Etcd[]> {
    const members: Etcd[] = []
    while (members.length < count) members.push(new Etcd(await freePort(), await freePort(), place))
    for (const member of members) member.cluster = members
    await Promise.all(members.map(member => member.start()))
    return members
  }

  private get name(): string {
    return `e${this.cluster.indexOf(this) + 1}`
  }

  get url(): string {
    return `etcd://${this.address}:${this.port}`
  }

  /** With the data that it has. */
  async start(): Promise<void> {
    const urlOf = (port: number): string => `http://${this.address}:${port}`
    const { tls } = this
    const client = urlOf(this.port).replace('http', tls === undefined ? 'http' : 'https')
    const peer = urlOf(this.peerPort)
    const cluster = this.cluster.map(member => `${member.name}=${urlOf(member.peerPort)}`)
    const options = {
      ...{ name: this.name, 'data-dir': this.folder, 'initial-cluster': cluster.join() },
      ...{ 'listen-client-urls': client, 'advertise-client-urls': client },
      ...{ 'listen-peer-urls': peer, 'initial-advertise-peer-urls': peer },
      ...(tls && { 'cert-file': tls.certificate, 'key-file': tls.key, 'trusted-ca-file': tls.root }),
    }
    const args = Object.entries(options).flatMap(([name, value]) => [`--${name}`, value])
    const child = this.inside(() => spawn('etcd', args, { stdio: ['ignore', 'ignore', 'pipe'] }))
    this.child = child
    this.said = ''
    child.stderr.on('data', chunk => {
      this.said += String(chunk)
    })
    await until(() => this.said.includes('ready to serve client') || child.exitCode !== null, 'etcd')
    if (child.exitCode !== null) throw new Error(this.said)
  }

  /** Stops it where it is. Its threads go on until one of them has taken the signal, so this waits for all. */
  async pause(): Promise<void> {
    const threads = `/proc/${this.child!.pid}/task`
    const isStopped = (id: string): boolean => /\) T /.test(readFileSync(`${threads}/${id}/stat`, 'utf8'))
    this.child!.kill('SIGSTOP')
    await until(() => readdirSync(threads).every(isStopped), 'etcd has stopped')
  }

  resume(): void {
    this.child!.kill('SIGCONT')
  }

  async kill(): Promise<void> {
    const { child } = this
    this.child = null
    if (child === null || child.exitCode !== null || child.signalCode !== null) return
    const ended = once(child, 'exit')
    child.kill('SIGKILL')
    await ended
  }

  async end(): Promise<void> {
    await this.kill()
    rmSync(this.folder, { recursive: true, force: true })
  }
}

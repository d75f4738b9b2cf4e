/** A member's link to its group's quorum device. It never throws: null means no answer. */
import { splitHostPort } from '../../../stack/base/address/hosts.ts'
import type { Disk } from '../../../stack/machine/disk.ts'
import { RpcError, type SocketHost } from '../../rpc/index.ts'
import type { QuorumDevice } from './device.ts'
import { DeviceFolder } from './folder.ts'
import { WITNESS_PORT } from './port.ts'
import { RemoteWitness } from './remote.ts'
import { type Answer, type Question, QuestionKind, Verdict } from './witness-types.ts'

/** Identifies a quorum device and the group that uses it. */
export interface QuorumDeviceAddress {
  readonly cluster: bigint
  /** A folder, as `/mnt/votes`; or the address of a witness process, as `10.0.0.3` or `[fd00::3]:7382`. */
  readonly place: string
  readonly number: number
}

const DISTANT_HINT = 'If it is running and far away, set services.store.electionMs to five round trips'

export class DeviceLink {
  private readonly host: SocketHost
  private readonly disk: Disk
  private readonly electionMs: number
  private device: { readonly key: string; readonly open: Promise<QuorumDevice> } | null = null
  /** Key of the device that was asked last. */
  private key = ''
  /**
   * The latest revision of the device's state seen so far. A lower revision later means that an old copy was restored.
   */
  private seenRevision = 0
  private isUnresponsive = false

  constructor(host: SocketHost, disk: Disk, electionMs: number) {
    this.host = host
    this.disk = disk
    this.electionMs = electionMs
  }

  async request(
    { cluster, place: endpoint, number }: QuorumDeviceAddress,
    question: Question,
  ): Promise<Answer | null> {
    try {
      const device = await this.deviceAt(endpoint, number)
      const reply = await device.request({ cluster, number, seen: this.seenRevision, question })
      this.seenRevision = Math.max(this.seenRevision, reply.revision)
      this.reportProblem(
        reply.verdict === Verdict.EMPTY ? 'it is new, or has forgotten what it knew' : null,
        endpoint,
      )
      return reply
    } catch (error) {
      const isLate = error instanceof RpcError && error.code === 'ERR_TIMED_OUT'
      this.reportProblem(`${(error as Error).message}${isLate ? `. ${DISTANT_HINT}` : ''}`, endpoint)
      // Drop the connection. If its host is dead it would back off for minutes, while a new connection reaches the
      // device as soon as the host is back.
      this.close()
      return null
    }
  }

  private deviceAt(endpoint: string, number: number): Promise<QuorumDevice> {
    const key = `${number} ${endpoint}`
    if (this.device?.key === key) return this.device.open
    this.close()
    if (this.key !== key) this.seenRevision = 0
    this.key = key
    this.device = { key, open: this.open(endpoint) }
    return this.device.open
  }

  /** Probes a prospective device without changing its state. @throws StackError if it cannot serve as a device */
  async probe(endpoint: string, cluster: bigint): Promise<void> {
    const device = await this.open(endpoint)
    try {
      await device.request({ cluster, number: 0, seen: 0, question: { kind: QuestionKind.LOOK } })
    } finally {
      await device.close()
    }
  }

  private async open(endpoint: string): Promise<QuorumDevice> {
    if (endpoint.startsWith('/')) return new DeviceFolder(this.disk, endpoint, this.host.runtime.identity)
    const [address = endpoint, port = WITNESS_PORT] = splitHostPort(endpoint)
    return RemoteWitness.connect(this.host, address, Number(port), this.electionMs)
  }

  /** Logs each change of the device's health once, so that a failure is known before the device is needed. */
  private reportProblem(problem: string | null, endpoint: string): void {
    if ((problem !== null) === this.isUnresponsive) return
    this.isUnresponsive = problem !== null
    const { runtime } = this.host
    if (problem === null) runtime.event('info', 'witness.back', `the quorum device ${endpoint} votes`)
    else runtime.event('warn', 'witness.silent', `the quorum device ${endpoint} gives no vote: ${problem}`)
  }

  close(): void {
    this.device?.open.then(device => device.close()).catch(() => {})
    this.device = null
  }
}

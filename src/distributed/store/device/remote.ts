/** A witness process on another host. */
import { RpcClient, type SocketHost } from '../../rpc/index.ts'
import { RAFT_RULE } from '../protocol/port.ts'
import type { QuorumDevice } from './device.ts'
import { type Answer, type Ask, WitnessV1Client } from './witness-types.ts'

/** Least timeout of a call, in ms. It is half of a longer election timeout: a later answer is of no use to a candidate. */
const TIMEOUT_MS = 2_000
/** Timeout of a connection and of the first call, in timeouts of a call: with TLS they take four round trips. */
const FIRST_TIMEOUTS = 2

export class RemoteWitness implements QuorumDevice {
  private readonly rpc: RpcClient
  private readonly api: WitnessV1Client
  private readonly timeoutMs: number

  private constructor(rpc: RpcClient, timeoutMs: number) {
    this.timeoutMs = timeoutMs
    this.rpc = rpc
    this.api = new WitnessV1Client(rpc)
  }

  /** Connects on the first request, and reconnects as needed. */
  static async connect(
    host: SocketHost,
    address: string,
    port: number,
    electionMs = 0,
  ): Promise<RemoteWitness> {
    const timeoutMs = Math.max(TIMEOUT_MS, electionMs / 2)
    const options = {
      transport: 'tcp',
      lazy: true,
      timeoutMs: FIRST_TIMEOUTS * timeoutMs,
      serverRule: RAFT_RULE,
    } as const
    return new RemoteWitness(await RpcClient.connect(host, { address, port, ...options }), timeoutMs)
  }

  request(request: Ask): Promise<Answer> {
    return this.api.ask(request, this.rpc.counters.connections === 0 ? {} : { timeoutMs: this.timeoutMs })
  }

  async close(): Promise<void> {
    await this.rpc.close()
  }
}

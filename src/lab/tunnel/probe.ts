/** Tests that each tunnel to one machine carries a frame of its full size there and back. */
import { VNET_HEADER_SIZE } from '../../stack/host/tun.ts'
import type { PlannedTunnel } from './plan.ts'

/** Bytes of an Ethernet header with a VLAN tag. */
const LINK_HEADER_BYTES = 18
const RETRY_MS = 200
/** Probes that wait for a reply at one time. More might overflow the other machine's socket. */
const IN_FLIGHT = 4
/** Further probes, one at a time. The first ones wait for each other and for the compiler. */
const TIMED_PROBES = 10

/** Sends a probe of `length` bytes, whose reply will have the same token. */
export type ProbeSender = (tunnel: PlannedTunnel, token: number, length: number) => void

export class TunnelProber {
  private readonly send: ProbeSender
  private readonly waiting = new Map<number, () => void>()
  private lastToken = 0

  constructor(send: ProbeSender) {
    this.send = send
  }

  onReply(token: number): void {
    this.waiting.get(token)?.()
  }

  /**
   * @param timeoutMs - longest wait for one tunnel
   * @returns the shortest round trip in ms, or a tunnel that did not answer
   */
  async probe(tunnels: readonly PlannedTunnel[], timeoutMs: number): Promise<number | PlannedTunnel> {
    const untried = tunnels.values()
    let failed: PlannedTunnel | null = null
    const work = async (): Promise<void> => {
      for (const tunnel of untried) {
        if (failed !== null) return
        if ((await this.roundTrip(tunnel, timeoutMs)) === null) failed ??= tunnel
      }
    }
    await Promise.all(Array.from({ length: IN_FLIGHT }, work))
    let shortest = Number.POSITIVE_INFINITY
    for (let count = 0; count < TIMED_PROBES && failed === null; count++) {
      const ms = await this.roundTrip(tunnels[0]!, timeoutMs)
      if (ms === null) failed = tunnels[0]!
      else shortest = Math.min(shortest, ms)
    }
    return failed ?? shortest
  }

  /** Repeats a probe until any copy is answered. @returns that copy's round trip in ms; null after the timeout */
  private roundTrip(tunnel: PlannedTunnel, timeoutMs: number): Promise<number | null> {
    return new Promise(resolve => {
      const tokens: number[] = []
      const finish = (ms: number | null): void => {
        clearInterval(timer)
        for (const token of tokens) this.waiting.delete(token)
        resolve(ms)
      }
      const attempt = (): void => {
        if (tokens.length * RETRY_MS >= timeoutMs) return finish(null)
        const sentAt = performance.now()
        tokens.push(++this.lastToken)
        this.waiting.set(this.lastToken, () => finish(performance.now() - sentAt))
        this.send(tunnel, this.lastToken, VNET_HEADER_SIZE + LINK_HEADER_BYTES + tunnel.link.mtu)
      }
      const timer = setInterval(attempt, RETRY_MS)
      attempt()
    })
  }
}

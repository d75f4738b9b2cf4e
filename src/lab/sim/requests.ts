/** The repeated requests between the nodes of a simulated lab, as players see them. */
import type { Node } from '../../node/node.ts'
import type { LabEvent } from '../file/topology.ts'

export interface TrafficReport {
  /** `ping`, or a kind that a player adds. */
  readonly kind: string
  readonly from: string
  readonly to: string
  readonly sent: number
  readonly answered: number
  /** Mean time of the answered requests, in virtual time. */
  readonly meanMs: number
  readonly maxMs: number
}

/** Sends the requests of one flow. */
export interface Requester {
  /** @returns whether an answer came within {@link TIMEOUT_MS} */
  ask(node: Node, sequence: number): Promise<boolean>
  close?(): void
}

/** A program that ends together with the requests. */
export interface Companion {
  run(): Promise<void>
  end(): Promise<void>
}

export const TIMEOUT_MS = 1_000

export interface LabRequests {
  /** The kinds of requests. A player may add one in its constructor. */
  readonly kinds: Map<string, (address: string) => Requester>
  begin(kind: string, event: LabEvent): void
  stop(kind: string, event: LabEvent): void
  accompany(program: Companion): void
}

/** The setting for the programs of a story: nodes of a lab in virtual time, and calls between them. */

import { delay } from '../../../stack/base/delay.ts'
import { type RpcHandler, type RpcProcedure, RpcServer, type SocketHost } from '../../rpc/index.ts'
import type { XdrCodec } from '../../rpc/xdr/index.ts'
import type { StoreClient } from '../../store/client/client.ts'

export const PORT = 7_300
const PROGRAM = 0x2000_0f00

/** The outcome for one of the two programs. */
export interface Ending {
  /** Whether the program achieved its goal. */
  readonly isWell: boolean
  /** Text that continues a sentence starting with "the naive program" or "ours". */
  readonly text: string
  readonly figures: Readonly<Record<string, number>>
}

export interface SceneNode extends SocketHost {
  readonly name: string
}

/** The part of `putnext/naming` that a story uses. */
interface SceneNames {
  register(service: string, instance: { name: string; addresses: string[]; port: number }): Promise<unknown>
  find(service: string): Promise<readonly { readonly addresses: readonly string[] }[]>
  close(): Promise<void>
}

export interface Scene {
  /** Virtual time, and the traffic of all links so far. */
  readonly world: {
    readonly nowMs: number
    readonly trace: { readonly packets: number; readonly bytes: number }
  }
  /** The nodes, in the order that the event lists them. */
  readonly nodes: readonly SceneNode[]
  readonly addresses: readonly string[]
  /** Number of repetitions; omitted for the default. */
  readonly times?: number
  readonly log: (text: string) => void
  readonly names: (store: StoreClient, node: SceneNode) => SceneNames
}

export interface Fallacy {
  /** The statement of the fallacy. */
  readonly statement: string
  /** The behaviour of a program that believes it. */
  readonly belief: string
  /** The behaviour of our program instead. */
  readonly remedy: string
  readonly naive: (scene: Scene) => Promise<Ending>
  readonly ours: (scene: Scene) => Promise<Ending>
}

export function procedure<A, R>(
  name: string,
  number: number,
  argument: XdrCodec<A>,
  result: XdrCodec<R>,
  version = 1,
): RpcProcedure<A, R> {
  return { name, program: PROGRAM, version, procedure: number, isIdempotent: false, argument, result }
}

/** Where a client finds the server of {@link serveScene}. */
export const sceneAddress = (address: string) =>
  ({ address, port: PORT, program: PROGRAM, version: 1 }) as const

/** Answers calls on a node, until the server is closed. */
export async function serveScene(node: SceneNode, ...handlers: readonly RpcHandler[]): Promise<RpcServer> {
  const server = new RpcServer(node).add({ name: 'STORY', program: PROGRAM, version: 1, handlers })
  await server.listen({ port: PORT })
  return server
}

export const sleep = (scene: Scene, ms: number): Promise<void> => delay(scene.nodes[0]!.runtime, ms)

export const formatSeconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`

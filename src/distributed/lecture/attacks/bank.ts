/** The target of the attacks: a bank and its client. Both programs are the same with and without `trust`. */
import { RpcClient, type RpcServer, rpcHandler } from '../../rpc/index.ts'
import { xdrString, xdrVoid } from '../../rpc/xdr/index.ts'
import type { CertificateSubject, KeyHolder } from '../../trust/certificates/issue.ts'
import { procedure, type Scene, type SceneNode, sceneAddress, serveScene } from '../fallacies/scene.ts'

export interface AttackScene extends Pick<Scene, 'world' | 'addresses' | 'log'> {
  /** The client, the attacker and the bank. */
  readonly nodes: readonly [client: SceneNode, attacker: SceneNode, bank: SceneNode]
  /** Makes the attacker's node answer for an address. @returns a function that undoes this */
  takeAddress(address: string): () => void
  /** Gets a key and a certificate from the lab's authority. */
  certify(subject: CertificateSubject): KeyHolder
}

export interface AttackOutcome {
  readonly succeeded: boolean
  readonly text: string
}

export interface Attack {
  /** The attacker's plan, as the rest of a sentence that begins with her name. */
  readonly plan: string
  play(scene: AttackScene): Promise<AttackOutcome>
}

export const PAY = procedure('PAY', 1, xdrString(200), xdrVoid)
export const ORDER = 'pay 10 to the baker; PIN 4711'
const TIMEOUT_MS = 2_000

/** Runs a bank on a node while `action` runs. `paid` lists the orders that it has carried out. */
export async function withBank<T>(
  node: SceneNode,
  action: (paid: readonly string[]) => Promise<T>,
): Promise<T> {
  const paid: string[] = []
  const server: RpcServer = await serveScene(
    node,
    rpcHandler(PAY, order => void paid.push(order)),
  )
  try {
    return await action(paid)
  } finally {
    await server.close()
  }
}

/** Sends one order to the bank. @returns the reason if that failed; otherwise null */
export async function pay(node: SceneNode, address: string, order: string): Promise<string | null> {
  let client: RpcClient | undefined
  try {
    client = await RpcClient.connect(node, { ...sceneAddress(address), transport: 'tcp' })
    await client.call(PAY, order, { timeoutMs: TIMEOUT_MS })
    return null
  } catch (error) {
    return (error as Error).message
  } finally {
    client?.close()
  }
}

/** The client's regular order. @throws Error if the bank does not carry it out */
export async function payTheBaker({ nodes, addresses }: AttackScene): Promise<void> {
  const refusal = await pay(nodes[0], addresses[2]!, ORDER)
  if (refusal !== null) throw new Error(`${nodes[0].name} could not pay: ${refusal}`)
}

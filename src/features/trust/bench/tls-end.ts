/** One end of `bench tls`. Started by `tls.ts` with its options as the only argument. */

import { HeldCredentials } from '../../../distributed/trust/certificates/held-credentials.ts'
import { enableTrust, TlsTrust } from '../../../distributed/trust/tls/enable.ts'
import { Meter, type Window } from '../../../tools/bench/end/meter.ts'
import { openStack, type StackOptions } from '../../../tools/bench/end/stack.ts'
import {
  type LoadSeconds,
  measureLatency,
  measureThroughput,
  warmUp,
} from '../../../tools/bench/harness/loads.ts'
import { serveRequests } from '../../../tools/bench/harness/serve-requests.ts'
import { callRpc, serveRpc } from '../../rpc/bench/rpc-program.ts'
import { nodeCandidate, stackCandidate, type TlsIdentity } from './tls-candidates.ts'

export interface TlsEndOptions {
  /** Options of the process's own stack; absent for Node's TLS on the kernel's sockets. */
  readonly stack?: StackOptions
  readonly engine?: 'node'
  /** True if RPC runs without TLS. */
  readonly isPlain?: boolean
  readonly identity: TlsIdentity
  /** The server's address; null for the server itself. */
  readonly server: string | null
}

export type TlsBenchRequest =
  | { readonly ask: 'flood' }
  /** Whether the connection of the flood has ended. */
  | { readonly ask: 'ended' }
  /** Bytes that the server receives, and the resources that it uses, during the window. */
  | ({ readonly ask: 'watch' } & Window)
  | ({ readonly ask: 'handshakes' | 'turns' | 'flight'; readonly inFlight: number } & LoadSeconds)

const { stack, engine, isPlain, identity, server } = JSON.parse(process.argv[2]!) as TlsEndOptions
const host = stack === undefined ? null : { runtime: (await openStack(stack)).runtime }
const credentials = new HeldCredentials({ roots: identity.roots, own: identity, wallMs: Date.now })
const candidate =
  host === null
    ? nodeCandidate(identity)
    : stackCandidate(
        host.runtime,
        isPlain
          ? new TlsTrust(host.runtime, credentials, {})
          : enableTrust(host.runtime, credentials, { engine }),
      )
const received = server === null ? await candidate.serve() : () => 0
if (server === null && host !== null) await serveRpc(host)
const meter = new Meter(null)
let hasEnded = false

serveRequests(async (question: TlsBenchRequest): Promise<unknown> => {
  if (question.ask === 'flood')
    return candidate.flood(server!, () => {
      hasEnded = true
    })
  if (question.ask === 'ended') return hasEnded
  if (question.ask === 'watch') return meter.window(question, received)
  // A result of 0 bytes makes the load read the clock after each call.
  if (question.ask === 'handshakes')
    return measureThroughput(() => candidate.handshake(server!).then(() => 0), question.inFlight, question)
  const { call, end } = await callRpc(host!, server!, false)
  await warmUp(call)
  return (
    question.ask === 'turns'
      ? measureLatency(call, question)
      : measureThroughput(call, question.inFlight, question)
  ).finally(end)
})

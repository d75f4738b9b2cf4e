/** The owner's end of its channel. It holds one lab, runs calls in it, and removes it when the channel closes. */
import { once } from 'node:events'
import type { Duplex } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import type { Features } from '../../node/features.ts'
import { serializeError } from '../../stack/base/serialized-error.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { VerdictError } from '../../stack/base/verdict-rules.ts'
import { type LabHandle, silentCaller } from '../kinds/lab-handle.ts'
import { AgentChannel } from '../machines/channel.ts'
import { readMessages, send } from '../machines/messages.ts'
import type { OwnerContext } from './calls.ts'
import { type HoldRequest, holdLab } from './hold.ts'
import { BYTES_PREFIX, type OwnerReply, type OwnerRequest } from './protocol.ts'

/** Time for aborted calls to finish before the lab is removed, in ms. */
const DRAIN_MS = 5_000

/** News of the call `hold`, which lasts as long as the lab. */
export type HoldNotice = { readonly warning: string } | { readonly id: string | null }

type CallHandler = (
  argument: unknown,
  signal: AbortSignal,
  notify: (update: unknown) => void,
) => Promise<unknown>

export class OwnerServer {
  private readonly features: Features
  private readonly streams = new Map<number, Duplex>()
  /** The calls in progress, other than `hold`. */
  private readonly calls = new Map<AbortController, Promise<void>>()
  private readonly holding = new AbortController()
  private held: Promise<void> = Promise.resolve()
  private lab: LabHandle | null = null

  constructor(features: Features) {
    this.features = features
  }

  /** Resolves when the channel has closed and the lab is gone. */
  async serve(socket: Duplex): Promise<void> {
    await new AgentChannel(socket, socket).run(null, (service, stream) => this.accept(service, stream))
    this.endLab()
    await this.held
  }

  endLab(): void {
    this.holding.abort()
  }

  private accept(service: string, stream: Duplex): void {
    if (service.startsWith(BYTES_PREFIX)) {
      const id = Number(service.slice(BYTES_PREFIX.length))
      this.streams.set(id, stream)
      stream.on('close', () => this.streams.delete(id))
    } else if (service === 'hold')
      this.held = serveCall(stream, this.holding, (request, ...rest) =>
        this.hold(request as HoldRequest, ...rest),
      )
    else {
      const abort = new AbortController()
      const served = serveCall(stream, abort, (...rest) => this.run(service, ...rest))
      this.calls.set(abort, served)
      void served.then(() => this.calls.delete(abort))
    }
  }

  /** @returns the lab's last verdict */
  private async hold(
    request: HoldRequest,
    signal: AbortSignal,
    notify: (update: HoldNotice) => void,
  ): Promise<Verdict> {
    const use = async (lab: LabHandle): Promise<void> => {
      this.lab = lab
      notify({ id: lab.id })
      if (!signal.aborted) await once(signal, 'abort')
      for (const abort of this.calls.keys()) abort.abort()
      await Promise.race([Promise.all(this.calls.values()), delay(DRAIN_MS)])
    }
    return await holdLab(this.features, request, { signal, warn: warning => notify({ warning }), use })
  }

  private async run(
    name: string,
    argument: unknown,
    signal: AbortSignal,
    notify: (update: unknown) => void,
  ): Promise<unknown> {
    const calls = await import('./calls.ts')
    const call = calls[name as keyof typeof calls] as (context: OwnerContext, argument: unknown) => unknown
    const lab = this.lab!
    const refusal = lab.refusal(name)
    if (refusal !== null) throw refusal
    const stream = (id: number): Duplex => this.streams.get(id)!
    return await call({ lab, caller: silentCaller(signal), signal, stream, notify }, argument)
  }
}

/** Reads a call's argument, runs the call, and sends its outcome. It never rejects. */
async function serveCall(stream: Duplex, abort: AbortController, run: CallHandler): Promise<void> {
  const reply = (message: OwnerReply): void => void send(stream, message)
  const requests = readMessages<OwnerRequest>(stream)
  try {
    const { value: request } = await requests.next()
    void requests.next().then(() => abort.abort())
    if (request)
      reply({ result: await run(request.argument, abort.signal, update => reply({ news: update })) })
  } catch (error) {
    reply({ error: serializeError(error), ...(error instanceof VerdictError && { verdict: error.verdict }) })
  }
  stream.end()
}

/** The keeper's end of its channel. It holds one lab, runs calls in it, and removes it when the channel closes. */
import { once } from 'node:events'
import type { Duplex } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import type { Features } from '../../node/features.ts'
import { sentError } from '../../stack/base/sent-error.ts'
import type { Verdict } from '../../stack/base/verdict.ts'
import { VerdictError } from '../../stack/base/verdict-rules.ts'
import { type LabHandle, silentCaller } from '../kinds/lab-handle.ts'
import { AgentChannel } from '../machines/channel.ts'
import { messagesOf, send } from '../machines/messages.ts'
import type { KeeperContext } from './calls.ts'
import { type HoldRequest, holdLab } from './hold.ts'
import { BYTES_PREFIX, type KeeperReply, type KeeperRequest } from './protocol.ts'

/** Time for aborted calls to finish before the lab is removed, in ms. */
const WIND_UP_MS = 5_000

/** News of the call `hold`, which lasts as long as the lab. */
export type HoldNotice = { readonly warning: string } | { readonly id: string | null }

type Answering = (
  argument: unknown,
  signal: AbortSignal,
  notify: (update: unknown) => void,
) => Promise<unknown>

export class KeeperServer {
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
      this.held = answer(stream, this.holding, (request, ...rest) =>
        this.hold(request as HoldRequest, ...rest),
      )
    else {
      const abort = new AbortController()
      const answered = answer(stream, abort, (...rest) => this.run(service, ...rest))
      this.calls.set(abort, answered)
      void answered.then(() => this.calls.delete(abort))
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
      await Promise.race([Promise.all(this.calls.values()), delay(WIND_UP_MS)])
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
    const call = calls[name as keyof typeof calls] as (context: KeeperContext, argument: unknown) => unknown
    const lab = this.lab!
    const refusal = lab.refusal(name)
    if (refusal !== null) throw refusal
    const stream = (id: number): Duplex => this.streams.get(id)!
    return await call({ lab, caller: silentCaller(signal), signal, stream, notify }, argument)
  }
}

/** Reads a call's argument, runs the call, and sends its outcome. It never rejects. */
async function answer(stream: Duplex, abort: AbortController, run: Answering): Promise<void> {
  const reply = (message: KeeperReply): void => void send(stream, message)
  const requests = messagesOf<KeeperRequest>(stream)
  try {
    const { value: request } = await requests.next()
    void requests.next().then(() => abort.abort())
    if (request) reply({ result: await run(request.argument, abort.signal, news => reply({ news })) })
  } catch (error) {
    reply({ error: sentError(error), ...(error instanceof VerdictError && { verdict: error.verdict }) })
  }
  stream.end()
}

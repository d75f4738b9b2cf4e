/** The service `console`: admits clients, and passes each to the thing that it asks for. */

import { endsOfSocket } from '../../../node/services/admission.ts'
import type {
  RunningService,
  ServiceContext,
  StreamListener,
  StreamSocket,
} from '../../../node/services/declaration.ts'
import { declareCounters, plainCounters, REQUESTED, TALLY } from '../../../stack/base/counters.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { CallerGate } from '../../../stack/socket/caller-gate.ts'
import { type PeerIdentity, trustOf } from '../../../stack/transport/trust.ts'
import { ConsoleClient } from './client.ts'
import type { ConsoleConfig } from './options.ts'
import type { ConsoleClientMessage } from './protocol.ts'
import { terminalAddon } from './pty.ts'
import { ConsoleRecorder } from './recorder.ts'
import { ConsoleSessions } from './sessions.ts'

const COUNTERS = declareCounters({
  accepted: TALLY,
  refused: REQUESTED,
  failed: REQUESTED,
})

/** Admitted connections at a time, and separately those that are being sent a refusal. */
const CLIENTS_MAX = 64
const TICK_MS = 1_000

export class ConsoleService implements RunningService {
  readonly counters = plainCounters(COUNTERS)
  private readonly context: ServiceContext
  private readonly gate: CallerGate
  private readonly recorder: ConsoleRecorder
  private readonly sessions: ConsoleSessions
  private readonly listener: StreamListener
  private readonly admitted = new Map<StreamSocket, ConsoleClient>()
  private readonly refused = new Map<StreamSocket, ConsoleClient>()
  private readonly ticking = setInterval(() => this.tick(), TICK_MS).unref()

  private constructor(
    config: ConsoleConfig,
    context: ServiceContext,
    recorder: ConsoleRecorder,
    listener: StreamListener,
  ) {
    this.context = context
    this.gate = new CallerGate(context.host, {
      noun: 'the console',
      place: 'services.console',
      from: config.from,
    })
    this.recorder = recorder
    this.listener = listener
    this.sessions = new ConsoleSessions(config, context, recorder)
    this.sessions.openDevices()
    listener.onConnection = socket => this.accept(socket)
  }

  /** @throws StackError */
  static async start(config: ConsoleConfig, context: ServiceContext): Promise<ConsoleService> {
    if (config.shell !== false || Object.keys(config.terminals).length > 0) terminalAddon()
    const recorder = new ConsoleRecorder(context)
    await recorder.start()
    const listener = await context.network.listenStreams({ port: config.port })
    return new ConsoleService(config, context, recorder, listener)
  }

  private accept(socket: StreamSocket): void {
    const client = new ConsoleClient(socket, request =>
      this.serve(client, request).catch(error => {
        this.counters.failed++
        client.fail(error)
      }),
    )
    const isFull = this.admitted.size >= CLIENTS_MAX
    const refusal =
      this.refusalOf(socket, client) ??
      (isFull ? new StackError('ERR_BUSY', `the console has ${CLIENTS_MAX} clients already`) : null)
    const among = refusal === null ? this.admitted : this.refused
    this.counters[refusal === null ? 'accepted' : 'refused']++
    if (among.size >= CLIENTS_MAX) return void socket.resetAndDestroy()
    among.set(socket, client)
    socket.on('close', () => among.delete(socket))
    if (refusal !== null) client.fail(refusal)
  }

  private refusalOf(socket: StreamSocket, { peer }: ConsoleClient): StackError | null {
    return this.gate.check(endsOfSocket(socket)) ?? this.ruleRefusal(peer)
  }

  /** The rule must name the caller: `anyone` does not count. */
  private ruleRefusal(peer: PeerIdentity | null): StackError | null {
    const refusal = trustOf(this.context.host.runtime)?.refusalOf('console', peer, true) ?? null
    if (refusal === null || peer !== null) return refusal
    return new StackError('ERR_ACCESS', refusal.message, { hint: 'get a ticket with "putnext login"' })
  }

  private async serve(client: ConsoleClient, request: ConsoleClientMessage): Promise<void> {
    if (request.type === 'join') return await this.sessions.join(client, request)
    if (request.type === 'run') return await this.sessions.run(client, request.command)
    if (request.type === 'resize' || request.type === 'input-end')
      throw new StackError('ERR_PROTOCOL', `"${request.type}" is not a request`)
    // Reading works on a full disk too: the log may be the only way to learn of that.
    this.recorder.recordBestEffort('read', { console: request.type }, client)
    client.send({ type: 'ready' })
    const { node } = this.context
    if (request.type === 'log') {
      for (const event of node.events.since()) client.writeLine(event)
      if (request.follow) return this.follow(client)
    } else if (request.type === 'list') client.writeLine(this.sessions.list())
    else {
      const { name, links, failedModules } = node.status()
      client.writeLine({ name, links, failedModules, streams: node.plumbing(), modules: node.modules() })
    }
    client.end(0)
  }

  private follow(client: ConsoleClient): void {
    let missed = 0
    const stop = this.context.node.events.listen(event => {
      if (missed > 0 || client.isFarBehind) missed++
      else client.writeLine(event)
    })
    client.on('done', stop).on('drain', () => {
      if (missed > 0) client.notice(`too slow: ${missed} events were skipped`)
      missed = 0
    })
  }

  private tick(): void {
    for (const client of this.admitted.values()) {
      const refusal = client.isDone ? null : this.ruleRefusal(client.peer)
      if (refusal !== null) client.fail(refusal)
    }
    for (const session of this.sessions.all) {
      const { owner } = session
      // A session outlives its owner's ticket, but not a revocation.
      const refusal =
        owner === null ? null : this.ruleRefusal({ ...owner, untilMs: Number.POSITIVE_INFINITY })
      if (refusal === null) session.tick?.()
      else session.stop(new StackError('ERR_ACCESS', `the session has ended: ${refusal.message}`))
    }
    this.sessions.openDevices()
  }

  async close(): Promise<void> {
    clearInterval(this.ticking)
    this.listener.close()
    const reason = new StackError('ERR_HANGUP', `${this.context.name} has ended its console`)
    const sessions = [...this.sessions.all]
    for (const session of sessions) session.stop(reason)
    for (const client of this.admitted.values()) client.fail(reason)
    await Promise.all(sessions.map(({ ended }) => ended))
    for (const socket of [...this.admitted.keys(), ...this.refused.keys()]) socket.destroySoon()
  }

  abandon(): void {
    void this.close()
  }

  release(): void {
    for (const socket of [...this.admitted.keys(), ...this.refused.keys()]) socket.destroy()
  }
}

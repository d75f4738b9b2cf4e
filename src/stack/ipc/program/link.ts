/** The program's side of its relay. The relay starts with the first order, so a thread without sockets never attaches to the node. */
import { MessageChannel, type MessagePort, receiveMessageOnPort, Worker } from 'node:worker_threads'
import { ERRNO } from '../../host/host-error.ts'
import { distFile } from '../../host/package-path.ts'
import { MailReader, MailWriter, newMailMemory, soon } from './mail.ts'
import {
  type Answer,
  type RelayCommand,
  type RelayData,
  type RelayNotice,
  type RelayQuery,
  type RelayReplies,
  type RelayRequest,
  withOwnData,
} from './messages.ts'

/** Longest wait for an answer, in ms. The first one includes the start of the relay. */
const REPLY_TIMEOUT_MS = 25_000
/** Longest wait at exit for the program's writes to be sent, in ms. */
const END_MS = 30_000

/** The original `Worker` class, saved because `children.ts` replaces the exported one. */
const RelayThread = Worker

interface Relay {
  readonly worker: Worker
  readonly mail: MailWriter<RelayCommand | RelayRequest>
  readonly replies: MessagePort
  readonly answerCount: Int32Array
}

export class RelayLink {
  private readonly settings: Pick<RelayData, 'path' | 'control' | 'lateMs' | 'share'>
  private readonly listeners: ((update: RelayNotice) => void)[] = []
  /** Callbacks of {@link request}, by the question's number. */
  private readonly pending = new Map<number, (answer: Answer<never>) => void>()
  private relay: Relay | null = null
  private lastId = 0
  /** Number of connections that the relay has announced. */
  private announcedCount = 0
  /** Number of sockets and requests that must keep the program running but have no descriptor to do so. */
  private holds = 0

  /** @param lateMs - how long the node may be down before the program gets errors */
  constructor(path: string, control: string | null, lateMs: number, share: string | null = null) {
    this.settings = { path, control, lateMs, share }
  }

  private start(): Relay {
    if (this.relay !== null) return this.relay
    const replyCount = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
    const { port1, port2 } = new MessageChannel()
    const [orders, notice] = [newMailMemory(), newMailMemory()]
    const workerData: RelayData = {
      ...this.settings,
      answers: port2,
      answerCount: replyCount,
      orders,
      news: notice,
    }
    const worker = new RelayThread(distFile('ipc/program/relay.js'), {
      workerData,
      transferList: [port2],
      execArgv: [],
      // The relay must load neither this preload nor the program's own.
      env: { ...process.env, NODE_OPTIONS: '' },
      name: 'putnext',
    })
    // Each item of a batch gets a callback of its own, so that promises settle between datagrams, as on the kernel.
    const receive = (each: RelayNotice): void => this.receiveNotice(each)
    const reader = new MailReader<RelayNotice>(
      notice,
      each => soon(receive, each),
      (id, data, from) => soon(receive, { kind: 'datagram', id, data, from: from! }),
    )
    worker.on('message', message => reader.receive(message))
    // Unref after adding the listener, which would otherwise keep the program running.
    worker.unref()
    this.relay = { worker, mail: new MailWriter(orders, worker), replies: port1, answerCount: replyCount }
    return this.relay
  }

  private receiveNotice(update: RelayNotice): void {
    if (update.kind === 'connected' || update.kind === 'accepted') this.announcedCount++
    if (update.kind !== 'answer') {
      for (const listener of this.listeners) listener(update)
      return
    }
    const done = this.pending.get(update.number)!
    this.pending.delete(update.number)
    this.release()
    done(update as Answer<never>)
  }

  onNotice(listener: (update: RelayNotice) => void): void {
    this.listeners.push(listener)
  }

  newId(): number {
    return ++this.lastId
  }

  post(order: RelayCommand | RelayRequest): void {
    const { mail } = this.start()
    if (order.kind !== 'send') mail.post(order)
    else if (!mail.write(order.id, order.data, order.to)) mail.post(withOwnData(order))
  }

  /** Blocks until the answer arrives, because Node expects a synchronous result. */
  requestSync<Q extends RelayQuery>(query: Q, timeoutMs = REPLY_TIMEOUT_MS): Answer<RelayReplies[Q['kind']]> {
    const { replies, answerCount } = this.start()
    const number = this.newId()
    this.post({ kind: 'question', number, question: query, blocks: true })
    for (const end = performance.now() + timeoutMs; ;) {
      const count = Atomics.load(answerCount, 0)
      const reply = receiveMessageOnPort(replies)?.message
      // Skip late answers to earlier questions.
      if (reply?.number === number) return reply
      if (reply === undefined && Atomics.wait(answerCount, 0, count, end - performance.now()) === 'timed-out')
        return { status: -ERRNO.ETIMEDOUT, value: null }
    }
  }

  request<Q extends RelayQuery>(query: Q): Promise<Answer<RelayReplies[Q['kind']]>> {
    const number = this.newId()
    this.hold()
    this.post({ kind: 'question', number, question: query, blocks: false })
    return new Promise(resolve => this.pending.set(number, resolve))
  }

  end(): void {
    if (this.relay !== null) this.requestSync({ kind: 'end', taken: this.announcedCount }, END_MS)
  }

  hold(): void {
    if (this.holds++ === 0) this.start().worker.ref()
  }

  release(): void {
    if (--this.holds === 0) this.start().worker.unref()
  }
}

/** The program's side of its relay. The relay starts with the first order, so a thread without sockets never attaches to the node. */
import { MessageChannel, type MessagePort, receiveMessageOnPort, Worker } from 'node:worker_threads'
import { ERRNO } from '../../host/host-error.ts'
import { distFile } from '../../host/package-path.ts'
import { MailReader, MailWriter, newMailMemory, soon } from './mail.ts'
import {
  type Answer,
  type Answers,
  type News,
  type RelayData,
  type RelayOrder,
  type RelayQuestion,
  type RelayRequest,
  withOwnData,
} from './messages.ts'

/** Longest wait for an answer, in ms. The first one includes the start of the relay. */
const ANSWER_MS = 25_000
/** Longest wait at exit for the program's writes to be sent, in ms. */
const END_MS = 30_000

/** The original `Worker` class, saved because `children.ts` replaces the exported one. */
const RelayThread = Worker

interface Relay {
  readonly worker: Worker
  readonly mail: MailWriter<RelayOrder | RelayRequest>
  readonly answers: MessagePort
  readonly answerCount: Int32Array
}

export class RelayLink {
  private readonly settings: Pick<RelayData, 'path' | 'control' | 'lateMs' | 'share'>
  private readonly listeners: ((update: News) => void)[] = []
  /** Callbacks of {@link askLater}, by the question's number. */
  private readonly waiting = new Map<number, (answer: Answer<never>) => void>()
  private relay: Relay | null = null
  private lastId = 0
  /** Number of connections that the relay has announced. */
  private taken = 0
  /** Number of sockets and requests that must keep the program running but have no descriptor to do so. */
  private holds = 0

  /** @param lateMs - how long the node may be down before the program gets errors */
  constructor(path: string, control: string | null, lateMs: number, share: string | null = null) {
    this.settings = { path, control, lateMs, share }
  }

  private start(): Relay {
    if (this.relay !== null) return this.relay
    const answerCount = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
    const { port1, port2 } = new MessageChannel()
    const [orders, news] = [newMailMemory(), newMailMemory()]
    const workerData: RelayData = { ...this.settings, answers: port2, answerCount, orders, news }
    const worker = new RelayThread(distFile('ipc/program/relay.js'), {
      workerData,
      transferList: [port2],
      execArgv: [],
      // The relay must load neither this preload nor the program's own.
      env: { ...process.env, NODE_OPTIONS: '' },
      name: 'putnext',
    })
    // Each item of a batch gets a callback of its own, so that promises settle between datagrams, as on the kernel.
    const receive = (each: News): void => this.receiveNotice(each)
    const reader = new MailReader<News>(
      news,
      each => soon(receive, each),
      (id, data, from) => soon(receive, { kind: 'datagram', id, data, from: from! }),
    )
    worker.on('message', message => reader.receive(message))
    // Unref after adding the listener, which would otherwise keep the program running.
    worker.unref()
    this.relay = { worker, mail: new MailWriter(orders, worker), answers: port1, answerCount }
    return this.relay
  }

  private receiveNotice(update: News): void {
    if (update.kind === 'connected' || update.kind === 'accepted') this.taken++
    if (update.kind !== 'answer') {
      for (const listener of this.listeners) listener(update)
      return
    }
    const done = this.waiting.get(update.number)!
    this.waiting.delete(update.number)
    this.release()
    done(update as Answer<never>)
  }

  onNotice(listener: (update: News) => void): void {
    this.listeners.push(listener)
  }

  newId(): number {
    return ++this.lastId
  }

  post(order: RelayOrder | RelayRequest): void {
    const { mail } = this.start()
    if (order.kind !== 'send') mail.post(order)
    else if (!mail.write(order.id, order.data, order.to)) mail.post(withOwnData(order))
  }

  /** Blocks until the answer arrives, because Node expects a synchronous result. */
  ask<Q extends RelayQuestion>(question: Q, patienceMs = ANSWER_MS): Answer<Answers[Q['kind']]> {
    const { answers, answerCount } = this.start()
    const number = this.newId()
    this.post({ kind: 'question', number, question, blocks: true })
    for (const end = performance.now() + patienceMs; ;) {
      const count = Atomics.load(answerCount, 0)
      const answer = receiveMessageOnPort(answers)?.message
      // Skip late answers to earlier questions.
      if (answer?.number === number) return answer
      if (
        answer === undefined &&
        Atomics.wait(answerCount, 0, count, end - performance.now()) === 'timed-out'
      )
        return { status: -ERRNO.ETIMEDOUT, value: null }
    }
  }

  askLater<Q extends RelayQuestion>(question: Q): Promise<Answer<Answers[Q['kind']]>> {
    const number = this.newId()
    this.hold()
    this.post({ kind: 'question', number, question, blocks: false })
    return new Promise(resolve => this.waiting.set(number, resolve))
  }

  end(): void {
    if (this.relay !== null) this.ask({ kind: 'end', taken: this.taken }, END_MS)
  }

  hold(): void {
    if (this.holds++ === 0) this.start().worker.ref()
  }

  release(): void {
    if (--this.holds === 0) this.start().worker.unref()
  }
}

/** Messages from a relay to the program that it serves. */
import { parentPort, workerData } from 'node:worker_threads'
import { StackError } from '../../base/errors.ts'
import { uvStatus } from '../../socket/errors.ts'
import { MailWriter } from './mail.ts'
import {
  type AddressAndPort,
  type RelayData,
  type RelayNotice,
  type RelayRequest,
  withOwnData,
} from './messages.ts'

let writer: MailWriter<RelayNotice> | undefined
const mail = (): MailWriter<RelayNotice> =>
  (writer ??= new MailWriter((workerData as RelayData).news, parentPort!))

export const post = (update: RelayNotice): void => mail().post(update)

export function postDatagram(id: number, data: Uint8Array, from: AddressAndPort): void {
  if (!mail().write(id, data, from)) post(withOwnData({ kind: 'datagram', id, data, from }))
}

export const codeOf = (error: Error): string =>
  error instanceof StackError ? error.errnoName : ((error as NodeJS.ErrnoException).code ?? 'EIO')

export async function reply({ number, blocks }: RelayRequest, result: Promise<unknown>): Promise<void> {
  const response = await result.then(
    value => ({ status: 0, value }),
    error => ({ status: uvStatus(codeOf(error)), value: null }),
  )
  if (!blocks) return post({ kind: 'answer', number, ...response })
  const { answers, answerCount } = workerData as RelayData
  answers.postMessage({ number, ...response })
  Atomics.add(answerCount, 0, 1)
  Atomics.notify(answerCount, 0)
}

/** @param code - an errno name */
export const errnoError = (code: string): Error => Object.assign(new Error(code), { code })

/** The error for a node that is gone, the same as for an interface that is down. */
export const nodeDownError = (): Error => errnoError('ENETDOWN')

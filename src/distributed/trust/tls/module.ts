/**
 * `tls`: TLS 1.3 and 1.2 (RFC 8446, RFC 5246) as a module on a TCP connection's stream. Above it is plain text, below it
 * are records. OpenSSL does the protocol; this module moves the bytes, with flow control in both directions.
 *
 * Both sides work in their service procedures. So messages of one turn share records and blocks, and the program's
 * callbacks come from the run queue.
 */
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import type { Mblk } from '../../../stack/streams/mblk/mblk.ts'
import { isHighPriority, M_FLUSH, M_IOCTL } from '../../../stack/streams/mblk/types.ts'
import { builtIn, type ModuleInfo } from '../../../stack/streams/module.ts'
import { putnext } from '../../../stack/streams/putnext.ts'
import { putq, type Queue } from '../../../stack/streams/queue.ts'
import { readService } from './read-side.ts'
import { type SessionSetup, TlsSession } from './session.ts'
import { sendEnd, sendQueued, writeService } from './write-side.ts'

const HIWAT = 128 * 1024
const LOWAT = 64 * 1024

/** Pushed only by `Trust.seal`, which provides its options. */
export const tlsModule: ModuleInfo<TlsSession> = builtIn({
  name: 'tls',
  hiwat: HIWAT,
  lowat: LOWAT,
  open: (q, setup) => new TlsSession(q, setup as SessionSetup),
  close,
  read: { put, service: readService },
  write: { put, service: writeService },
  counters: session => session.counters,
  describe: ({ isServer, isSealed, failure, info: facts, protocol, peer }) => ({
    role: isServer ? 'server' : 'client',
    state: failure !== null ? 'failed' : isSealed ? 'sealed' : 'handshake',
    version: facts?.version ?? null,
    cipher: facts?.cipher ?? null,
    protocol,
    peer,
    error: failure?.message ?? null,
  }),
})

function put(q: Queue<TlsSession>, mp: Mblk): void {
  // A flush below would cut a record, and no later one could be decrypted.
  if (mp.type === M_FLUSH) freemsg(mp)
  else if (isHighPriority(mp) || mp.type === M_IOCTL) putnext(q, mp)
  else putq(q, mp)
}

function close(q: Queue<TlsSession>): void {
  const session = q.state
  const { connection } = session
  // If the module is popped from an open stream, no plain text may pass in its place.
  connection.silent = true
  if (connection.reason === null && session.failure === null && !session.isWriteEnded) {
    sendQueued(q.other, true)
    // Data that cannot be sent any more must not look like a complete conversation.
    if (q.other.first !== null) connection.abort()
    else if (!session.isSealed) session.endWriting()
    else if (!session.isWriteEnded) sendEnd(session)
  }
  session.onSealed = null
  session.end()
  session.engine.free()
}

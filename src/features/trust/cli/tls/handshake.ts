/** Makes one TLS connection and records its bytes, for `tls explain` and `ca show HOST`. It sends no data. */

import { isIP } from 'node:net'
import { Duplex } from 'node:stream'
import { connect as connectTls, type TLSSocket } from 'node:tls'
import { readKeyHolder } from '../../../../distributed/trust/certificates/files.ts'
import { certifiedKeyOf } from '../../../../distributed/trust/certificates/issue.ts'
import {
  type RecordedBytes,
  type TlsMessage,
  tlsMessages,
} from '../../../../distributed/trust/explain/records.ts'
import { describeHandshake, type HandshakeTranscript } from '../../../../distributed/trust/explain/steps.ts'
import { splitHostPort } from '../../../../stack/base/address/hosts.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { printable } from '../../../../stack/base/text/printable.ts'
import type { Invocation } from '../../../../tools/cli/command.ts'
import { UsageError } from '../../../../tools/cli/exit-codes.ts'
import { dialKernel, dialNode, parsePort, resolveHost, rpcQuery } from '../../../../tools/cli/remote/dial.ts'
import { nodeClient } from '../../../../tools/cli/remote/node-target.ts'

const TIMEOUT_MS = 5_000
/** Recording ends after this many bytes from the server. */
const RECORDED_BYTES_MAX = 256 * 1024
const HTTPS_PORT = 443
const PROTOCOLS = ['h2', 'http/1.1', 'dot']

export interface RecordedHandshake extends HandshakeTranscript {
  /** The name or address that the server's certificate must contain. */
  readonly name: string
  readonly place: string
  readonly recording: readonly RecordedBytes[]
  readonly messages: readonly TlsMessage[]
  /** Null if the handshake did not complete. */
  readonly agreed: {
    readonly version: string
    readonly cipher: string
    readonly protocol: string | null
  } | null
  /** The reason why the connection did not end in good order, or null. */
  readonly failure: string | null
}

/** Parses `HOST`, `HOST:PORT`, `[ADDRESS]:PORT` or a URL. */
function parseTarget(text: string): { host: string; port: number } {
  const bare = text.replace(/^\w+:\/\/([^/]*).*/, '$1')
  if (isIP(bare) !== 0) return { host: bare, port: HTTPS_PORT }
  const [host, port] = splitHostPort(bare, 'anyPort')
  if (host === undefined || /[/\s]/.test(host))
    throw new UsageError(`"${text}" is not a server`, 'write HOST:PORT, or [ADDRESS]:PORT for IPv6')
  return { host, port: port === undefined ? HTTPS_PORT : parsePort(port) }
}

async function dial(invocation: Invocation, host: string, port: number, timeoutMs: number): Promise<Duplex> {
  const node = invocation.args.string('node')
  const client = node === undefined ? null : nodeClient(invocation, node)
  const found = await resolveHost(client, host)
  if (client !== null) {
    const transportQuery = invocation.args.string('rpc') === undefined ? {} : await rpcQuery(client)
    return (await dialNode(client, found, { toPort: port, timeoutMs, ...transportQuery }, invocation.signal))
      .socket
  }
  try {
    return (
      await dialKernel(found, port, AbortSignal.any([invocation.signal, AbortSignal.timeout(timeoutMs)]))
    ).socket
  } catch (cause) {
    invocation.signal.throwIfAborted()
    const { code } = cause as NodeJS.ErrnoException
    const isLate = code === 'ABORT_ERR'
    throw new StackError(
      isLate ? 'ERR_TIMED_OUT' : 'ERR_CONN_REFUSED',
      `cannot connect to ${host} port ${port} (${isLate ? 'no answer' : code})`,
      {
        cause,
        hint: "check the address and the port; a lab's nodes are reached with --node LAB/NODE",
      },
    )
  }
}

/** RFC 9289 §4.1: a call of procedure 0 with the flavor AUTH_TLS, which the server answers with STARTTLS. */
function probeRpc(socket: Duplex, program: string, endpoint: string, timeoutMs: number): Promise<void> {
  const [number, version] = program.split('.').map(Number) as [number, number]
  const words = [0x8000_0028, 1, 0, 2, number, version, 0, 7, 0, 0, 0]
  const call = Buffer.alloc(4 * words.length)
  for (const [at, word] of words.entries()) call.writeUInt32BE(word, 4 * at)
  return new Promise((resolve, reject) => {
    let reply = Buffer.alloc(0)
    const finish = (): void => {
      clearTimeout(timer)
      socket.pause().off('data', onData).off('close', finish)
      if (reply.toString('latin1', 24, 32) === 'STARTTLS') return resolve()
      const hint = 'give the server "trust"; if it is no RPC server, leave out --rpc'
      reject(
        new StackError('ERR_PROTOCOL', `${endpoint} does not answer RPC's probe with STARTTLS`, { hint }),
      )
    }
    const onData = (chunk: Buffer): void => {
      reply = Buffer.concat([reply, chunk])
      if (
        reply.length >= 4 &&
        (reply.readUInt16BE(0) !== 0x8000 || reply.length >= 4 + reply.readUInt16BE(2))
      )
        finish()
    }
    const timer = setTimeout(finish, timeoutMs)
    socket.on('data', onData).once('close', finish).write(call)
  })
}

/** Passes bytes between TLS and the socket, and keeps them. */
function recorder(socket: Duplex, recording: RecordedBytes[]): Duplex {
  const tap = new Duplex({
    read: () => void socket.resume(),
    write(bytes: Buffer, _encoding, done) {
      recording.push({ from: 'client', bytes })
      socket.write(bytes)
      done()
    },
  })
  let received = 0
  socket.on('data', (bytes: Buffer) => {
    received += bytes.length
    recording.push({ from: 'server', bytes })
    if (received > RECORDED_BYTES_MAX) socket.destroy()
    else tap.push(bytes)
  })
  socket.once('end', () => tap.push(null))
  return tap
}

/** Ends the connection after the handshake. A server in TLS 1.3 judges the client only then, so wait for its end. */
function runHandshake(tls: TLSSocket, socket: Duplex, timeoutMs: number, signal: AbortSignal) {
  return new Promise<Pick<RecordedHandshake, 'agreed' | 'failure'>>(resolve => {
    let agreed: RecordedHandshake['agreed'] = null
    const finish = (failure: string | null): void => {
      clearTimeout(timer)
      resolve({ agreed, failure })
    }
    const ended = (): void => finish(agreed === null ? 'the server closed the connection' : null)
    const timer = setTimeout(() => finish(agreed === null ? 'no answer in time' : null), timeoutMs)
    signal.addEventListener('abort', ended, { once: true })
    tls.once('secureConnect', () => {
      agreed = {
        version: tls.getProtocol() ?? '',
        cipher: tls.getCipher().standardName,
        protocol: tls.alpnProtocol || null,
      }
      tls.end()
    })
    tls.on('error', (error: Error & { reason?: string }) => finish(error.reason ?? error.message))
    socket.on('error', () => finish('the server reset the connection'))
    // TLS needs a turn for the last bytes that the socket delivered.
    socket.once('close', () => setImmediate(ended))
    tls.once('end', ended).resume()
  })
}

/** @throws StackError if there is no connection, or the server does not speak TLS */
export async function recordHandshake(invocation: Invocation, target: string): Promise<RecordedHandshake> {
  const { args, out, signal } = invocation
  const { host, port } = parseTarget(target)
  const endpoint = `${host} port ${port}`
  const name = args.string('name') ?? host
  const timeoutMs = args.number('timeout') ?? TIMEOUT_MS
  const program = args.string('program') ?? (args.flag('rpc') ? '100000.2' : undefined)
  if (program !== undefined && !(/^\d+\.\d{1,9}$/.test(program) && Number(program) < 2 ** 32))
    throw new UsageError(
      `--program: "${program}" is not a program number with a version`,
      'write 100003.3 for version 3 of NFS',
    )
  const certificate = args.string('cert')
  if (certificate === undefined && args.string('key') !== undefined)
    throw new UsageError('--key needs --cert')
  const own =
    certificate === undefined ? null : certifiedKeyOf(readKeyHolder(certificate, args.string('key')))

  const socket = await out.waitFor(`connecting to ${endpoint}`, dial(invocation, host, port, timeoutMs))
  socket.on('error', () => {})
  try {
    if (program !== undefined) await probeRpc(socket, program, endpoint, timeoutMs)
    const recording: RecordedBytes[] = []
    const keyLog: string[] = []
    const tls = connectTls({
      socket: recorder(socket, recording),
      // The caller verifies the recorded chain, in order to explain its faults.
      rejectUnauthorized: false,
      ALPNProtocols: program === undefined ? PROTOCOLS : ['sunrpc'],
      ...(isIP(name.split('%')[0]!) === 0 ? { servername: name } : {}),
      ...(own === null ? {} : { key: own.key, cert: own.chain }),
    })
    tls.on('keylog', line => keyLog.push(line.toString()))
    const outcome = await out.waitFor(`waiting for ${endpoint}`, runHandshake(tls, socket, timeoutMs, signal))
    tls.destroy()
    signal.throwIfAborted()
    const messages = tlsMessages(recording, keyLog)
    if (!messages.some(({ from }) => from === 'server')) throw notTls(endpoint, recording, outcome.failure)
    return { ...describeHandshake(messages), ...outcome, name, place: endpoint, recording, messages }
  } finally {
    socket.destroy()
  }
}

function notTls(endpoint: string, recording: readonly RecordedBytes[], failure: string | null): StackError {
  const answer = recording.find(({ from }) => from === 'server')?.bytes.toString('latin1', 0, 40)
  const reason = answer === undefined ? failure : `it answers "${printable(answer.split(/\r?\n/)[0]!)}"`
  return new StackError('ERR_PROTOCOL', `${endpoint} does not speak TLS: ${reason}`, {
    hint: 'for RPC, the store or NFS add --rpc; a node without "trust" talks in plain text',
  })
}

/** `putnext curl`: fetches a URL through a node's own stack. */
import { lstatSync, renameSync } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { STATUS_CODES } from 'node:http'
import { basename } from 'node:path'
import { unescape as percentDecoded } from 'node:querystring'
import { Readable, Transform } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { StackError } from '../../../stack/base/errors.ts'
import { writeError } from '../../../stack/host/file/write-file.ts'
import type { CommandRun, Invocation } from '../command.ts'
import {
  EXIT_BAD_CERTIFICATE,
  EXIT_DONE,
  EXIT_REFUSED_BY_SERVER,
  ExitError,
  UsageError,
} from '../exit-codes.ts'
import { nodeClient } from '../remote/node-target.ts'
import {
  buildHeaders,
  checkMethod,
  hasHeader,
  type RequestParts,
  readHeaders,
  readUrl,
  requestBody,
  takeUser,
} from './curl-arguments.ts'
import { NodeConnections } from './curl-connections.ts'
import { DownloadProgress } from './curl-progress.ts'
import { type HttpAnswer, HttpClient } from './http-client.ts'

const REDIRECTS_MAX = 50
/** Largest body, in bytes, that --json includes in its document when there is no output file. */
const BODY_SHOWN_BYTES = 64 * 1024

export const curl: CommandRun = async invocation => {
  const { args, out, signal } = invocation
  const url = readUrl(args.required('URL'))
  const userOfUrl = takeUser(url)
  const target = outputFile(invocation, url)
  const late = args.number('max-time')
  const limit = late === undefined ? signal : AbortSignal.any([signal, AbortSignal.timeout(late)])
  const network = new NodeConnections(invocation, nodeClient(invocation))
  const agent = new HttpClient(network.connector)
  const headers = readHeaders(args.strings('header'))
  const first: RequestParts = {
    url,
    method: checkMethod(args.string('request') ?? defaultMethod(invocation)),
    headers,
    user: args.string('user') ?? userOfUrl,
    body: await requestBody(args.strings('data'), !hasHeader(headers, 'content-type'), invocation.host.stdin),
  }
  try {
    return await fetchAll(invocation, agent, network, first, target, limit)
  } catch (error) {
    if (signal.aborted) throw signal.reason
    if (limit.aborted)
      throw new StackError('ERR_TIMED_OUT', `${url.href}: not done in ${late} ms`, { cause: error })
    throw asFailure(error, url, network)
  } finally {
    out.progressDone()
    await network.close()
    agent.close()
  }
}

function defaultMethod({ args }: Invocation): string {
  if (args.flag('head')) return 'HEAD'
  return args.strings('data').length > 0 ? 'POST' : 'GET'
}

/** @returns null for stdout */
function outputFile({ args }: Invocation, url: URL): string | null {
  const file = args.string('output')
  if (args.flag('remote-name')) {
    if (file !== undefined) throw new UsageError('one of -o and -O')
    const name = basename(percentDecoded(url.pathname))
    if (name === '' || name === '/')
      throw new UsageError(`${url.href} ends with no file name`, 'say one with -o')
    return name
  }
  return file === undefined || file === '-' ? null : file
}

async function fetchAll(
  invocation: Invocation,
  agent: HttpClient,
  network: NodeConnections,
  first: RequestParts,
  target: string | null,
  signal: AbortSignal,
): Promise<number> {
  const { args, out } = invocation
  const startedAt = performance.now()
  const elapsedSeconds = (): number => Math.round((performance.now() - startedAt) * 1_000) / 1_000_000
  let step = first
  let response = await sendRequest(invocation, agent, step, signal)
  let redirects = 0
  const responses = [response]
  for (; args.flag('location') && isRedirect(response); redirects++) {
    if (redirects === REDIRECTS_MAX)
      throw new StackError('ERR_PROTOCOL', `${first.url.href}: more than ${REDIRECTS_MAX} redirections`)
    await drain(response.body)
    step = nextStep(step, response)
    response = await sendRequest(invocation, agent, step, signal)
    responses.push(response)
  }
  const firstByte = elapsedSeconds()
  const refused = args.flag('fail') && response.statusCode >= 400
  const { bytes, text } = refused ? discardBody(response) : await deliver(invocation, step, responses, target)
  const seconds = { connect: network.connectSeconds, firstByte, total: elapsedSeconds() }
  out.report({
    url: first.url.href,
    effectiveUrl: step.url.href,
    method: step.method,
    status: response.statusCode,
    headers: response.headers,
    redirects,
    bytes,
    file: refused ? null : target,
    ...(text === null ? {} : { body: text }),
    remote: network.remote,
    seconds,
    bytesPerSecond: seconds.total === 0 ? 0 : Math.round(bytes / seconds.total),
  })
  if (!refused) return EXIT_DONE
  const message =
    `the server answered with ${response.statusCode} ${STATUS_CODES[response.statusCode] ?? ''}`.trim()
  out.failed({ code: 'ERR_HTTP_STATUS', message })
  if (!out.json) out.warn(message)
  return EXIT_REFUSED_BY_SERVER
}

/** With -f an error page is discarded, so that it is not mistaken for the requested file. */
function discardBody({ body }: HttpAnswer): { bytes: number; text: null } {
  body.on('error', () => {})
  body.destroy()
  return { bytes: 0, text: null }
}

async function sendRequest(
  { out }: Invocation,
  agent: HttpClient,
  step: RequestParts,
  signal: AbortSignal,
): Promise<HttpAnswer> {
  const { url, method, body } = step
  const headers = buildHeaders(step)
  const path = `${url.pathname}${url.search}`
  out.detail(
    `> ${method} ${path} HTTP/1.1\n${headers.map(([name, value]) => `> ${name}: ${value}`).join('\n')}`,
  )
  const pending = agent.request({ url, method, headers, body, signal })
  const response = await out.waitFor(`waiting for the answer of ${url.host}`, pending)
  out.detail(formatHead(response, '< '))
  return response
}

function formatHead({ statusCode, headers, body }: HttpAnswer, prefix: string): string {
  const lines = [`HTTP/${body.httpVersion} ${statusCode} ${body.statusMessage}`]
  for (const [name, value] of Object.entries(headers))
    for (const one of Array.isArray(value) ? value : [value]) lines.push(`${name}: ${one}`)
  return lines.map(line => `${prefix}${line}`).join('\n')
}

function isRedirect({ statusCode, headers }: HttpAnswer): boolean {
  return [300, 301, 302, 303, 307, 308].includes(statusCode) && typeof headers['location'] === 'string'
}

/** Computes the URL and method of the request that follows a redirect (RFC 9110 §15.4). */
function nextStep(step: RequestParts, { statusCode, headers }: HttpAnswer): RequestParts {
  const url = readUrl(new URL(headers['location'] as string, step.url).href)
  const becomesGet =
    statusCode === 303 ? step.method !== 'HEAD' : [301, 302].includes(statusCode) && step.method === 'POST'
  // Send credentials and a user-supplied Host header only to the original origin.
  const isSame = url.origin === step.url.origin
  const keptHeaders = step.headers.filter(
    ([name]) =>
      (isSame || !/^(authorization|cookie|host)$/i.test(name)) &&
      !(becomesGet && /^(content-length|transfer-encoding)$/i.test(name)),
  )
  const next = { ...step, url, headers: keptHeaders, user: takeUser(url) ?? (isSame ? step.user : undefined) }
  return becomesGet ? { ...next, method: 'GET', body: null } : next
}

async function drain(body: Readable): Promise<void> {
  body.resume()
  await new Promise(resolve => body.on('close', resolve))
}

/** Gives an interrupted download an unused name, so that it is not mistaken for the whole file. @returns the warning */
function renamePartial(target: string): string {
  try {
    if (lstatSync(target).isFile()) {
      let partial = `${target}.partial`
      for (let n = 2; lstatSync(partial, { throwIfNoEntry: false }); n++) partial = `${target}.${n}.partial`
      renameSync(target, partial)
      return `the download is incomplete, and is kept as ${partial}`
    }
  } catch {
    // The folder may not be writable.
  }
  return `the download to ${target} is incomplete`
}

/** Writes the final response's body to its destination. @param responses - all responses, including redirects */
async function deliver(
  { args, out, host, signal }: Invocation,
  step: RequestParts,
  responses: readonly HttpAnswer[],
  target: string | null,
): Promise<{ bytes: number; text: string | null }> {
  const withHead = args.flag('include') || args.flag('head')
  const head = withHead ? responses.map(each => `${formatHead(each, '')}\n\n`).join('') : ''
  const response = responses.at(-1)!
  const buffered: Buffer[] = []
  let bytes = 0
  const shows =
    !out.quiet && !out.json && host.stderr.isTTY === true && (target !== null || host.stdout.isTTY !== true)
  const progress = shows
    ? new DownloadProgress(Number(response.headers['content-length'] ?? Number.NaN))
    : null
  const count = new Transform({
    transform(chunk: Buffer, _encoding, done) {
      bytes += chunk.length
      if (out.json && target === null && bytes <= BODY_SHOWN_BYTES) buffered.push(chunk)
      const line = progress?.update(bytes, performance.now()) ?? null
      if (line !== null) out.progress(line)
      done(null, chunk)
    },
  })
  if (target !== null) {
    const source = head === '' ? count : Readable.from(prefixed(head, count))
    const file = await openFile(target)
    await Promise.all([
      pipeline(response.body, count),
      pipeline(source, file).catch(error => {
        throw error.syscall === 'write' ? writeError(target, error) : error
      }),
    ]).catch(error => {
      if (signal.aborted) out.warn(renamePartial(target))
      throw error
    })
  } else {
    if (head !== '' && !out.json) await out.bytes(Buffer.from(head))
    // The loop gets the error, also that of a body which has failed already.
    pipeline(response.body, count).catch(() => {})
    for await (const chunk of count as AsyncIterable<Buffer>) if (!out.json) await out.bytes(chunk)
  }
  if (target !== null)
    out.progressDone(out.verbose || shows ? `${step.url.href}: ${bytes} bytes in ${target}` : undefined)
  const complete = out.json && target === null && bytes <= BODY_SHOWN_BYTES
  return { bytes, text: complete ? Buffer.concat(buffered).toString() : null }
}

async function* prefixed(head: string, body: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  yield Buffer.from(head)
  yield* body
}

/** @throws StackError that blames the file instead of the URL */
async function openFile(path: string): Promise<ReturnType<FileHandle['createWriteStream']>> {
  try {
    return (await open(path, 'w')).createWriteStream()
  } catch (error) {
    throw writeError(path, error)
  }
}

/** Words a failure for the user. Prefers the connection's error, which is more specific than the request's. */
function asFailure(error: unknown, url: URL, { failure }: NodeConnections): Error {
  const cause = failure ?? (error as Error)
  if (cause instanceof StackError || cause instanceof UsageError) return cause
  const { code = '' } = cause as NodeJS.ErrnoException
  if (code === 'ERR_SSL_WRONG_VERSION_NUMBER')
    return new StackError('ERR_PROTOCOL', `${url.href}: the server does not speak TLS there`, {
      cause,
      hint: 'is it http://?',
    })
  const message = `${url.href}: ${cause.message}`
  if (/CERT|SIGNATURE|SELF_SIGNED|ALTNAME/.test(code))
    return new ExitError(EXIT_BAD_CERTIFICATE, 'ERR_PROTOCOL', message, {
      cause,
      hint: certificateHint(code),
    })
  // A TLS server that receives plain HTTP replies with an alert or closes the connection.
  const isPuzzled = code.startsWith('HPE_') || code === 'ECONNRESET'
  const hint = url.protocol === 'http:' && isPuzzled ? { hint: 'is it https://?' } : {}
  return new StackError('ERR_HOST', message, { cause, ...hint })
}

/** Picks a hint for a certificate error. Trusting another CA would not fix a wrong name or date. */
function certificateHint(code: string): string {
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return 'use a name that the certificate has, with --resolve NAME:PORT:ADDRESS if that name resolves to another address; -k skips the check'
  if (code === 'CERT_HAS_EXPIRED' || code === 'CERT_NOT_YET_VALID')
    return "check the certificate's dates and this machine's clock; -k skips the check"
  return 'use -k to skip the check, or --cacert FILE to trust its issuer'
}

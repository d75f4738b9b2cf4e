/** The client of the service `boot`: a bare machine asks it for its name, its centre and a code. */

import * as v from 'valibot'
import { nodeName } from '../../node/config/schema.ts'
import { webCall } from '../../node/services/http1/client.ts'
import { byName } from '../../node/services/options.ts'
import { StackError } from '../../stack/base/errors.ts'
import type { SocketHost } from '../../stack/socket/host.ts'
import { BOOT_PORT, BOOT_REPLY_PATH, type BootReply } from './service/contract.ts'

const REPLY_BYTES_MAX = 64 * 1024
/** Longest part of a refusal that is shown. */
const REASON_MAX = 300

const replySchema = v.object({
  version: v.literal(1),
  name: nodeName,
  labels: byName(v.string(), v.string()),
  centre: v.array(v.string()),
  trusted: v.array(v.string()),
  authority: v.nullable(v.string()),
  root: v.nullable(v.string()),
  code: v.exactOptional(v.string()),
})

/** @param text - `http://HOST:PORT`, `HOST:PORT` or `HOST` @throws StackError `ERR_BAD_ADDRESS` */
export function bootServiceUrl(text: string): URL {
  const fullUrl = text.includes('://')
    ? text
    : `http://${text}${/:[0-9]+$/.test(text) ? '' : `:${BOOT_PORT}`}`
  if (fullUrl.startsWith('http://') && URL.canParse(fullUrl)) return new URL(fullUrl)
  throw new StackError('ERR_BAD_ADDRESS', `${JSON.stringify(text)} is not the address of a boot service`, {
    hint: `write ADDRESS, or http://ADDRESS:${BOOT_PORT}`,
  })
}

/** @throws StackError `ERR_PROTOCOL` */
export function parseBootReply(text: string): BootReply {
  const result = v.safeParse(v.pipe(v.string(), v.parseJson(), replySchema), text)
  if (result.success) return result.output
  const key = v.getDotPath(result.issues[0])
  const fault = key === null ? 'is not a JSON object' : `has a wrong ${JSON.stringify(key)}`
  throw new StackError('ERR_PROTOCOL', `the answer of the boot service ${fault}`, {
    hint: 'check that its address leads to a node with services.boot',
  })
}

/** @throws StackError `ERR_BUSY` if another attempt may succeed; `ERR_ACCESS`, `ERR_PROTOCOL`, or the connection's error */
export async function queryBootService(
  host: SocketHost,
  service: URL,
  { mac, needsCode }: { readonly mac: string; readonly needsCode: boolean },
  signal: AbortSignal,
): Promise<BootReply> {
  const url = new URL(`${BOOT_REPLY_PATH}?mac=${mac}${needsCode ? '' : '&joined=1'}`, service)
  const { status, body } = await webCall(host, url, { signal, bodyBytesMax: REPLY_BYTES_MAX })
  if (status === 200) return parseBootReply(body.toString())
  const reason = body
    .toString('latin1', 0, REASON_MAX)
    .replace(/[^ -~]+/g, ' ')
    .trim()
  const code = status === 503 ? 'ERR_BUSY' : status === 403 ? 'ERR_ACCESS' : 'ERR_PROTOCOL'
  throw new StackError(
    code,
    `the boot service at ${url.host} answers ${mac} with status ${status}: ${reason}`,
  )
}

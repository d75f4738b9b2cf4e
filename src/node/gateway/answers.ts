/** Checks the answers of the user's function `connect`. */

import { Server } from 'node:net'
import { inspect } from 'node:util'
import { splitHostPort } from '../../stack/base/address/hosts.ts'
import { StackError } from '../../stack/base/errors.ts'
import { isModuleInfo } from '../../stack/checks/declaration.ts'
import type { FlowModule, GatewayFlow } from './types.ts'

export interface CheckedAnswer {
  readonly redirect: { readonly host: string; readonly port: number } | undefined
  readonly server: Server | undefined
  readonly tls: boolean | undefined
  readonly modules: readonly FlowModule[]
}

/** @param answer - any but the three words @throws StackError `ERR_BAD_ARGUMENT` */
export function checkAnswer(answer: unknown, flow: GatewayFlow): CheckedAnswer {
  const bad = (rule: string): StackError => {
    const formatted = inspect(answer, { depth: 0, breakLength: Number.POSITIVE_INFINITY })
    return new StackError('ERR_BAD_ARGUMENT', `connect answered ${formatted.slice(0, 200)}: ${rule}`)
  }
  const { redirect, server, tls, modules, ...unknown } = Object(
    answer instanceof Server ? { server: answer } : answer,
  )
  if (Object.keys(unknown).length > 0 || (redirect ?? server ?? modules ?? null) === null)
    throw bad("answer 'pass', 'refuse', 'drop', a server, { redirect }, { server, tls } or { modules }")
  if (server !== undefined && (!(server instanceof Server) || redirect !== undefined))
    throw bad('server must be one of node:net, tls, http, https or http2, and excludes redirect')
  if (tls !== undefined && (typeof tls !== 'boolean' || server === undefined))
    throw bad('tls must be true or false, and needs a server')
  const [host, port = flow.port] = typeof redirect === 'string' ? splitHostPort(redirect) : []
  const isPort = port === flow.port || (Number(port) >= 1 && Number(port) <= 65_535)
  if (redirect !== undefined && (host === undefined || /^\d+$|%/.test(host) || !isPort))
    throw bad('redirect must be HOST, HOST:PORT or [ADDRESS]:PORT, without a zone')
  if (modules !== undefined && !Array.isArray(modules)) throw bad('modules must be a list')
  const specs = ((modules ?? []) as FlowModule[]).map(one =>
    one?.module === undefined ? { module: one } : one,
  )
  if (!specs.every(({ module }) => typeof module === 'string' || isModuleInfo(module)))
    throw bad('each of modules must be a module, its name, its file, or { module, options }')
  return {
    redirect: host === undefined ? undefined : { host, port: Number(port) },
    server,
    tls,
    modules: specs as FlowModule[],
  }
}

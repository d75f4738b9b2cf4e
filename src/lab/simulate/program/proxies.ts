/** Node's built-in proxy support, for one incarnation. Node's own would change the `fetch` of the test's process. */
import http from 'node:http'
import https from 'node:https'
import type { ProgramIncarnation } from '../incarnation.ts'
import type { Patches, Untyped } from '../patches.ts'

type Environment = Readonly<Record<string, string | undefined>>

/** @returns a function that undoes it */
function useProxies(undici: () => Untyped, env: Environment): () => void {
  const [httpProxy, httpsProxy, noProxy] = ['http_proxy', 'https_proxy', 'no_proxy'].map(
    name => env[name] || env[name.toUpperCase()],
  )
  if (!httpProxy && !httpsProxy) return () => {}
  const { getGlobalDispatcher, setGlobalDispatcher, EnvHttpProxyAgent } = undici()
  const dispatcher = getGlobalDispatcher()
  const modules: Untyped[] = [...(httpProxy ? [http] : []), ...(httpsProxy ? [https] : [])]
  const agents = modules.map(module => module.globalAgent)
  setGlobalDispatcher(new EnvHttpProxyAgent({ httpProxy, httpsProxy, noProxy }))
  for (const module of modules)
    module.globalAgent = new module.Agent({ keepAlive: true, timeout: 5000, proxyEnv: env })
  return () => {
    setGlobalDispatcher(dispatcher)
    for (const [at, module] of modules.entries()) module.globalAgent = agents[at]
  }
}

/**
 * @param undiciOf - returns an incarnation's own copy of Node's undici
 * @returns a function that honours `NODE_USE_ENV_PROXY`. Call it in an incarnation, before its program starts
 */
export function patchProxies(
  patches: Patches,
  undiciOf: (incarnation: ProgramIncarnation) => Untyped,
): (incarnation: ProgramIncarnation) => void {
  patches.swap(http, 'setGlobalProxyFromEnv', (incarnation, [env = process.env], original) => {
    // Node checks the settings.
    original(env)()
    return useProxies(() => undiciOf(incarnation), env)
  })
  return incarnation => {
    if (process.env['NODE_USE_ENV_PROXY'] === '1') useProxies(() => undiciOf(incarnation), process.env)
  }
}

/** Declares the service `metrics`: an HTTP port for Prometheus. It changes nothing, and serves no other path. */
import { declareService, onTcp } from '../declaration.ts'
import { addressNeedsKernel, kernelKeys, portOption, serviceOptions } from '../options.ts'

const METRICS_PORT = 7391
export const METRICS_CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8'

export const metrics = declareService({
  grants: 'answers',
  sharesProcess: true,
  options: serviceOptions('Serves /metrics for Prometheus. Write true, or a map of options', {
    port: portOption(METRICS_PORT, `TCP port (${METRICS_PORT})`),
    ...kernelKeys,
  }),
  ports: onTcp,
  underTrust: { protocols: ['http/1.1'] },
  check: addressNeedsKernel,
  async start({ port }, { host, metrics: read }) {
    const { textReply, WebServer } = await import('../http1/server.ts')
    // Under `trust`, the gate seals the connections.
    const server = new WebServer(
      host.runtime,
      { port, service: 'metrics' },
      null,
      async ({ method, target }) =>
        /^(GET|HEAD) \/metrics(\?|$)/.test(`${method} ${target}`)
          ? { status: 200, headers: { 'content-type': METRICS_CONTENT_TYPE }, body: await read() }
          : textReply(404, 'this port has only GET /metrics'),
    )
    return { counters: server.counters, release: () => server.close() }
  },
})

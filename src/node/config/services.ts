/** The `services` section of a node's configuration, derived from the services' declarations. */
import * as v from 'valibot'
import { NO_CLUSTER } from '../../distributed/parts/cluster/options.ts'
import { didYouMean } from '../../stack/base/did-you-mean.ts'
import type { ClusterConfig, ServiceInfo, ServicePort } from '../services/declaration.ts'
import { kernelAddressOf } from '../services/kernel-options.ts'
import { SERVICES } from '../services/services.ts'

export type ServiceName = keyof typeof SERVICES

/** All declared services, in start order. */
export const DECLARED = Object.entries(SERVICES) as [ServiceName, ServiceInfo][]

const serviceMap = v.strictObject(
  Object.fromEntries(DECLARED.map(([name, { options }]) => [name, options])) as {
    [Name in ServiceName]: v.OptionalSchema<(typeof SERVICES)[Name]['options'], false>
  },
)

/** Services that have no required options. */
const BY_NAME = DECLARED.filter(([, { required }]) => required === undefined).map(([name]) => name)

const serviceName = v.picklist(BY_NAME, ({ input }) => {
  const name = String(input)
  const [what, example] = DECLARED.find(([known]) => known === name)?.[1].required ?? []
  return what === undefined
    ? `no service is called ${JSON.stringify(input)}; ${didYouMean(name, BY_NAME)}`
    : `${name} needs ${what}: write services as {${name}: {${example}}}`
})

export const servicesSchema = v.pipe(
  v.union([v.array(serviceName), serviceMap], 'must be a list of services, or {NAME: true}'),
  v.transform(value =>
    Array.isArray(value) ? v.parse(serviceMap, Object.fromEntries(value.map(name => [name, true]))) : value,
  ),
  v.description('Services of the node: [echo, iperf], or {echo: true, files: {directory: PATH}}'),
)

/** The validated `services` section: each service's port or options, or null if it is off. */
export type ServicesConfig = v.InferOutput<typeof servicesSchema>

/** The services that a configuration enables, in start order. */
export const configured = (services: ServicesConfig) =>
  DECLARED.flatMap(([name, info]) => {
    const options: unknown = services[name] ?? null
    return options === null ? [] : [{ name, info, options }]
  })

/** The options of all services, completed from the key `cluster`. */
export function inCluster(services: ServicesConfig, cluster: ClusterConfig = NO_CLUSTER): ServicesConfig {
  const completed = configured(services).map(({ name, info, options }) => [
    name,
    info.inCluster?.(options, cluster) ?? options,
  ])
  return { ...services, ...Object.fromEntries(completed) }
}

/** The ports of a service, on a node with or without `trust`. */
export const portsOf = (info: ServiceInfo, options: unknown, hasTrust: boolean): readonly ServicePort[] =>
  (hasTrust ? info.underTrust?.ports?.(options) : undefined) ?? info.ports?.(options) ?? []

export const servicePlaces = (
  services: ServicesConfig,
  hasTrust = false,
): (ServicePort & { readonly service: ServiceName })[] =>
  configured(services).flatMap(({ name, info, options }) =>
    portsOf(info, options, hasTrust).map(port => ({ service: name, ...port })),
  )

/** Formats the services for display, such as `echo 7/tcp+udp` or `files 80/tcp`. */
export function servicesText(services: ServicesConfig): string {
  const texts = new Map<string, string[]>()
  for (const { service, protocol, port } of servicePlaces(services)) {
    const kernel = kernelAddressOf(services[service])
    const key = `${service} ${kernel === null ? '' : `on the kernel's ${kernel} port `}${port}`
    texts.set(key, [...(texts.get(key) ?? []), protocol])
  }
  const listening = [...texts].map(([key, protocols]) => `${key}/${protocols.toSorted().join('+')}`)
  const described = configured(services).flatMap(({ info, options }) => info.describe?.(options) ?? [])
  return [...listening, ...described].join(', ') || 'none'
}

/** The `services` section of a node's configuration, derived from the services' declarations. */

import * as v from 'valibot'
import { didYouMean } from '../../stack/base/text/did-you-mean.ts'
import { type Features, hooksOf, perFeatures } from '../features.ts'
import { app } from '../services/app/declaration.ts'
import type { ServiceInfo, ServicePort } from '../services/declaration.ts'
import { files } from '../services/files/declaration.ts'
import type { DeclarationHooks } from '../services/hooks.ts'
import { iperf } from '../services/iperf/declaration.ts'
import { metrics } from '../services/metrics/declaration.ts'
import { own } from '../services/own/declaration.ts'
import { chargen, discard, echo } from '../services/small/declaration.ts'

/** Services that start before those of the features. */
const EARLY_SERVICES = { echo, discard, chargen, files, iperf }
/** Services that start after them, so that a user's code finds all others running. */
const LATE_SERVICES = { metrics, own, app }

/** The key of a service in node files. */
export type ServiceName = string

/** All declared services. They start in this order, and end in the reverse. */
export const declaredServices = perFeatures(features => {
  const all = [
    EARLY_SERVICES,
    ...hooksOf<DeclarationHooks>(features).map(({ services = {} }) => services),
    LATE_SERVICES,
  ]
  return all.flatMap(Object.entries) as [ServiceName, ServiceInfo][]
})

/** The schemas of the services' entries in a node file, from their declarations. */
export type ServiceEntries<Services extends Record<string, ServiceInfo>> = {
  [Name in keyof Services]: v.OptionalSchema<Services[Name]['options'], false>
}

export const servicesSchema = perFeatures(features => {
  const declared = declaredServices(features)
  const entries = declared.map(([name, { options }]) => [name, options])
  const serviceMap = v.strictObject(
    Object.fromEntries(entries) as ServiceEntries<typeof EARLY_SERVICES & typeof LATE_SERVICES>,
  )
  const byName = declared.filter(([, { required }]) => required === undefined).map(([name]) => name)
  const serviceName = v.picklist(byName, ({ input }) => {
    const name = String(input)
    const [requirement, example] = declared.find(([known]) => known === name)?.[1].required ?? []
    return requirement === undefined
      ? `no service is called ${JSON.stringify(input)}; ${didYouMean(name, byName)}`
      : `${name} needs ${requirement}: write services as {${name}: {${example}}}`
  })
  return v.pipe(
    v.union([v.array(serviceName), serviceMap], 'must be a list of services, or {NAME: true}'),
    v.transform(value =>
      Array.isArray(value) ? v.parse(serviceMap, Object.fromEntries(value.map(name => [name, true]))) : value,
    ),
    v.description('Services of the node: [echo, iperf], or {echo: true, files: {directory: PATH}}'),
  )
})

/** The validated `services` section: each service's port or options, or null if it is off. @sealed */
export type ServicesConfig = v.InferOutput<ReturnType<typeof servicesSchema>>

/** The options of any service, also one of a feature; null if it is off. */
export const optionsOf = (services: Readonly<Record<string, unknown>>, name: ServiceName): unknown =>
  services[name]

/** The services that a configuration enables, in start order. */
export const configuredServices = (features: Features, services: ServicesConfig) =>
  declaredServices(features).flatMap(([name, info]) => {
    const options: unknown = optionsOf(services, name) ?? null
    return options === null ? [] : [{ name, info, options }]
  })

/** A service that has its own ports and folder. */
export interface PlacedService {
  /** Its key under `services`. */
  readonly name: ServiceName
  /** Its key below that, if the declaration has `entryOf`. */
  readonly hosted: string | null
  readonly info: ServiceInfo
  /** The options for the hooks of `info`. */
  readonly options: unknown
  /** The options that have the keys `port`, `directory`, `kernel` and `address`. */
  readonly entry: unknown
}

/** As {@link configuredServices}, but with each entry of a declaration that has `entryOf` by itself. */
export const serviceInstances = (features: Features, services: ServicesConfig): PlacedService[] =>
  configuredServices(features, services).flatMap(({ name, info, options }): PlacedService[] =>
    info.entryOf === undefined
      ? [{ name, hosted: null, info, options, entry: options }]
      : Object.entries(info.split!(options)).map(([hosted, own]) => {
          return { name, hosted, info, options: own, entry: info.entryOf!(own) }
        }),
  )

/** The keys that lead to a service's entry in a node file. */
export const keysOfService = ({ name, hosted }: PlacedService): string[] =>
  hosted === null ? ['services', name] : ['services', name, hosted]

/** The ports of a service, on a node with or without `trust`. */
export const portsOf = (info: ServiceInfo, options: unknown, hasTrust: boolean): readonly ServicePort[] =>
  (hasTrust ? info.underTrust?.ports?.(options) : undefined) ?? info.ports?.(options) ?? []

export const serviceEndpoints = (
  features: Features,
  services: ServicesConfig,
  hasTrust = false,
): (ServicePort & { readonly service: string; readonly owner: PlacedService })[] =>
  serviceInstances(features, services).flatMap(owner =>
    portsOf(owner.info, owner.options, hasTrust).map(port => ({
      service: owner.hosted ?? owner.name,
      owner,
      ...port,
    })),
  )

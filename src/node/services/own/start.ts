/** Loads the declarations of a user's services, checks their options, and starts them. */

import { StackError } from '../../../stack/base/errors.ts'
import { protocolHosts } from '../../../stack/transport/custom.ts'
import { HeldAddresses } from '../../../stack/transport/held-addresses.ts'
import type { OwnedRoute } from '../../../stack/transport/route-owner.ts'
import type { ImportedFile, RunningService, ServiceContext } from '../declaration.ts'
import { waitForStart } from '../wait-for-start.ts'

export type OwnServices = Readonly<Record<string, { readonly module: string }>>

/** A schema of valibot, zod, ArkType or any other library that follows Standard Schema. */
export interface OptionsSchema<Options> {
  readonly '~standard': {
    validate(value: unknown): ValidationResult<Options> | Promise<ValidationResult<Options>>
  }
}

type ValidationResult<Options> =
  { readonly value: Options; readonly issues?: undefined } | { readonly issues: readonly Issue[] }

interface Issue {
  readonly message: string
  readonly path?: readonly (PropertyKey | { readonly key: unknown })[] | undefined
}

type ProcessorCount = number | 'all'

/** The context of a service under `services.own`. @sealed */
export interface OwnServiceContext extends ServiceContext, AddressesAndRoutes {}

/** The addresses and routes that a service holds while it runs. */
export interface AddressesAndRoutes {
  /**
   * Adds an address to a link and announces it, unless the service holds it already. It goes when the service stops, or
   * fails to start.
   * @param address - may have a prefix length, which adds a route to its subnet
   * @param link - by default the link that leads to the address
   * @throws StackError `ERR_ADDR_IN_USE`, `ERR_NOT_FOUND`; `ERR_NOT_SUPPORTED` with several processors
   */
  holdAddress(address: string, link?: string): void
  /** Removes an address that the service holds. */
  releaseAddress(address: string): void
  /**
   * Adds a route, or replaces the service's own route to that prefix. It goes when the service stops, or fails to start.
   * @returns false if the service has 4,096 other routes
   * @throws StackError `ERR_BAD_ARGUMENT`, `ERR_BAD_ADDRESS`; `ERR_NOT_SUPPORTED` with several processors
   */
  addRoute(route: OwnedRoute): boolean
  /** Removes the service's route to a prefix, if it has one. */
  removeRoute(to: string): void
}

/** A custom service of a node, as the default export of its file. */
export interface OwnService<Options = Record<string, unknown>, Context = OwnServiceContext> {
  /** Validates the keys other than `module`. Without it, `start` gets them unchecked. */
  readonly options?: OptionsSchema<Options>
  /** Number of the node's threads that run the service. Each thread has a separate instance. Default: 1. */
  readonly processors?: ProcessorCount | ((options: Options) => ProcessorCount)
  /** Starts the service. The node later stops it through the returned object. */
  start(options: Options, context: Context): RunningService | undefined | Promise<RunningService | undefined>
}

interface LoadedService {
  readonly file: ImportedFile
  readonly service: OwnService<unknown>
  readonly options: unknown
  /** Mistakes in the options, with their paths below the service's entry. */
  readonly problems: readonly { readonly path: readonly (string | number)[]; readonly issue: Issue }[]
}

/** @throws StackError `ERR_NOT_FOUND`, `ERR_BAD_CONFIG` */
export async function loadOwn(
  given: OwnServices[string],
  importFile: ServiceContext['importFile'],
): Promise<LoadedService> {
  const { module, ...keys } = given
  const file = await importFile(module)
  const service = (file.exported['default'] ?? file.exported) as OwnService<unknown>
  if (typeof service.start !== 'function')
    throw new StackError('ERR_BAD_CONFIG', `${file.path} declares no service`, {
      hint: 'write: export default { start(options, { host }) { return { close() {} } } }',
    })
  if (service.options === undefined) return { file, service, options: keys, problems: [] }
  if (typeof service.options?.['~standard']?.validate !== 'function')
    throw new StackError('ERR_BAD_CONFIG', `the options of ${file.path} are not a schema`, {
      hint: 'make them with valibot, zod or another library that follows Standard Schema, or leave them out',
    })
  const checked = await service.options['~standard'].validate(keys)
  if (checked.issues === undefined) return { file, service, options: checked.value, problems: [] }
  const problems = checked.issues.map(issue => ({
    path: (issue.path ?? [])
      .map(step => (typeof step === 'object' ? step.key : step))
      .map(key => (typeof key === 'number' ? key : String(key))),
    issue,
  }))
  return { file, service, options: keys, problems }
}

/** @param one - a single service: the node starts each by itself @throws StackError */
export async function startOwn(
  one: OwnServices,
  context: ServiceContext,
): Promise<RunningService & { readonly processors: ProcessorCount }> {
  const [name, given] = Object.entries(one)[0]!
  const { releaseAll, ...calls } = networkCalls(name, context)
  const { service, processors } = await waitForStart(
    () => startOne(name, given, Object.assign(context.forService(name), calls)),
    context,
  ).catch(error => {
    releaseAll()
    throw error
  })
  const end = (method: 'close' | 'abandon' | 'release') => async (): Promise<void> => {
    try {
      const result = service[method]?.()
      if (method === 'close') await result
    } catch (error) {
      context.warn(`${name}.ended`, String(error))
    }
    // Peers still receive what a closed service has written, which needs its addresses and routes.
    if (method !== 'close') releaseAll()
  }
  return {
    processors,
    get counters() {
      return service.counters ?? {}
    },
    health: () => service.health?.(),
    close: end('close'),
    abandon: end('abandon'),
    release: end('release'),
  }
}

function networkCalls(name: string, { host: { runtime } }: ServiceContext) {
  const host = runtime.siblings === null ? protocolHosts.get(runtime) : undefined
  const held = host && new HeldAddresses(host.addresses, `the service ${name}`)
  const routes = host?.ownRoutes('service', name)
  const refuse = (call: string): never => {
    throw new StackError('ERR_NOT_SUPPORTED', `${name}: ${call} needs a node with IP, and "processors: 1"`)
  }
  return {
    holdAddress: (address: string, link?: string) => (held ?? refuse('holdAddress')).hold(address, link),
    releaseAddress: (address: string) => held?.release(address),
    addRoute: (route: OwnedRoute) => (routes ?? refuse('addRoute')).add(route),
    removeRoute: (to: string) => routes?.remove(to),
    releaseAll(): void {
      held?.close()
      routes?.close()
    },
  }
}

/** Makes the checks of {@link startOwn}, but calls no `start`. */
export function checkOwn(one: OwnServices, context: ServiceContext): Promise<unknown> {
  const [name, given] = Object.entries(one)[0]!
  return startOne(name, given, context, true)
}

async function startOne(
  name: string,
  given: OwnServices[string],
  context: ServiceContext,
  isDryRun = false,
): Promise<{ service: RunningService; processors: ProcessorCount }> {
  const { file, service, options, problems } = await loadOwn(given, context.importFile)
  if (problems.length > 0) {
    const lines = problems.map(
      ({ path, issue }) => `${['services.own', name, ...path].join('.')}: ${issue.message}`,
    )
    throw new StackError('ERR_BAD_CONFIG', lines.join('\n'), { hint: `${file.path} declares the options` })
  }
  try {
    const processors = processorsOf(service, options)
    return {
      service: isDryRun ? {} : ((await service.start(options, context as OwnServiceContext)) ?? {}),
      processors,
    }
  } catch (cause) {
    const text = `the service ${name} does not start: ${file.whereThrown(cause)}: ${cause instanceof Error ? cause.message : cause}`
    throw new StackError(cause instanceof StackError ? cause.code : 'ERR_BAD_CONFIG', text, { cause })
  }
}

function processorsOf({ processors = 1 }: OwnService<unknown>, options: unknown): ProcessorCount {
  const count = typeof processors === 'function' ? processors(options) : processors
  if (count === 'all' || (Number.isInteger(count) && count >= 1)) return count
  throw new StackError('ERR_BAD_CONFIG', `"processors" is ${String(count)}: write a number from 1, or 'all'`)
}

/**
 * The calls that run in a lab's keeper. Each takes a `KeeperContext` and one JSON value, and returns a JSON value.
 * Their code is loaded at first use.
 */
export const KEEPER_CALLS = {
  capture: async () => (await import('./capture-call.ts')).capture,
  fault: async () => (await import('./lab-calls.ts')).fault,
  play: async () => (await import('./lab-calls.ts')).play,
  status: async () => (await import('./lab-calls.ts')).status,
  verdict: async () => (await import('./lab-calls.ts')).verdict,
}

export type KeeperCallName = keyof typeof KEEPER_CALLS
type CallOf<Name extends KeeperCallName> = Awaited<ReturnType<(typeof KEEPER_CALLS)[Name]>>
export type KeeperArgument<Name extends KeeperCallName> = Parameters<CallOf<Name>>[1]
export type KeeperResult<Name extends KeeperCallName> = Awaited<ReturnType<CallOf<Name>>>

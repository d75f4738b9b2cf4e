/** The signer of this thread's requests to control ports. The core has none of its own, so `src/entry` sets it. */

/** A request that may change something. @sealed */
export interface ControlCall {
  readonly method: string
  /** Path and query. */
  readonly target: string
  readonly body: string
}

/** The client whose request is signed. A signer uses it to ask the node what a signature must cover. */
export interface SigningClient {
  json<T>(method: string, path: string): Promise<T>
}

/** Returns the headers that sign a request. `env` is the environment in which the user's credentials are looked up. */
export type ChangeSigner = (
  client: SigningClient,
  env: Readonly<Record<string, string | undefined>>,
  call: ControlCall,
) => Promise<Record<string, string>>

let signer: ChangeSigner = async () => ({})

export function setChangeSigner(given: ChangeSigner): void {
  signer = given
}

export const signatureHeaders: ChangeSigner = (client, env, call) => signer(client, env, call)

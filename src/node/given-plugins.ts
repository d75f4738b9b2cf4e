/**
 * The plug-ins that this thread was given. The core imports no plug-in: the entry points and programs in `src/entry`
 * give them.
 */

export interface Plugin {
  readonly name: string
  /** Plug-ins with lower numbers come first: their services start earlier, and end later. By default one comes last. */
  readonly order?: number
}

/** A hook that has nothing to do returns no promise, so that it does not change the order of a simulation. */
export type HookWork = Promise<void> | undefined

const LAST = Number.MAX_SAFE_INTEGER

/** @param file - gives the list to a program that imports it */
export function pluginList<Kind extends Plugin>(file: string) {
  let given: readonly Kind[] | null = null
  const waiting: (() => void)[] = []
  /** Must not be called while a module loads, since the plug-ins may load later. */
  const get = (): readonly Kind[] => {
    if (given === null) throw new Error(`no plug-ins are given: import ${file} in this program`)
    return given
  }
  const give = (plugins: readonly Kind[]): void => {
    if (given !== null) throw new Error('the plug-ins are given already')
    given = plugins.toSorted((a, b) => (a.order ?? LAST) - (b.order ?? LAST))
    for (const call of waiting.splice(0)) call()
  }
  return {
    get,
    give,
    /** For a program that will need no plug-in, and should not wait for their code. Any that are given already stay. */
    doWithout(): void {
      if (given === null) give([])
    },
    /** For a class that gets members from the plug-ins: they must be there before its first use. Calls at once if it can. */
    when(use: (plugins: readonly Kind[]) => void): void {
      if (given === null) waiting.push(() => use(get()))
      else use(get())
    },
  }
}

/** The plug-ins of nodes and labs. `nodePlugins` and `labPlugins` return them with the types of their hooks. */
export const {
  give: givePlugins,
  get: givenPlugins,
  when: whenGiven,
  doWithout: doWithoutPlugins,
} = pluginList('with-plugins.ts')

/** The plug-ins, typed with the optional hooks that one folder declares. `NodePlugin` must extend `Hooks`. */
export const pluginHooks = <Hooks>(): readonly Hooks[] => givenPlugins() as readonly Hooks[]

/** Returns a function that makes a table or schema from the plug-ins at its first call, and keeps it. */
export function fromPlugins<Made>(make: (plugins: readonly Plugin[]) => Made): () => Made {
  let made: Made | undefined
  return () => (made ??= make(givenPlugins()))
}

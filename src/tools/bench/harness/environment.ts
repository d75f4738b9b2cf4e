/** Keeps the user's settings for Node away from the processes of a measurement. */

/** The first can change how code runs. With the second, Node reads certificates and starts three times slower. */
const DISTORTING = ['NODE_OPTIONS', 'NODE_EXTRA_CA_CERTS']

/**
 * Changes this process's variables, because labs and baselines start processes of their own.
 * @returns a function that restores the variables
 */
export function cleanEnvironment(): () => void {
  const removed = Object.entries(process.env).filter(([name]) => DISTORTING.includes(name))
  for (const [name] of removed) delete process.env[name]
  return () => void Object.assign(process.env, Object.fromEntries(removed))
}

/** Runs a function when the process exits. @returns a function that cancels this */
export function onProcessExit(listener: () => void): () => void {
  process.on('exit', listener)
  return () => void process.off('exit', listener)
}

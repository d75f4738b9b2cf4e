/** Its width is fixed, so that a simulation sends the same number of bytes under each version. */
const WIDTH = 56

/** The versions of Node.js and V8, in words. Engines may differ in the last digit of `**`, or in `Intl`. */
export const ENGINE = `Node.js ${process.versions.node} (V8 ${process.versions.v8})`.padEnd(WIDTH)

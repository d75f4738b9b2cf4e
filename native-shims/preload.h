/* Definitions for the libraries that replace functions of the C library through LD_PRELOAD. */
#ifndef PUTNEXT_PRELOAD_H
#define PUTNEXT_PRELOAD_H

#include <dlfcn.h>
#include <unistd.h>

/* The oldest version of dlsym, so that a prebuilt library loads with any glibc. */
#if defined(__GLIBC__) && defined(__x86_64__)
__asm__(".symver dlsym, dlsym@GLIBC_2.2.5");
#elif defined(__GLIBC__) && defined(__aarch64__)
__asm__(".symver dlsym, dlsym@GLIBC_2.17");
#endif

#define EXPORT __attribute__((visibility("default")))
#define PER_THREAD _Thread_local __attribute__((tls_model("initial-exec")))
/* The C library's function of that name. */
#define REAL(name) \
  ({ \
    static __typeof__(name) *real; \
    real ? real : (real = dlsym(RTLD_NEXT, #name)); \
  })

#endif

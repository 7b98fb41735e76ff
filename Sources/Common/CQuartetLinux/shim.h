#ifndef QUARTET_CLINUX_SHIM_H
#define QUARTET_CLINUX_SHIM_H
/* Declares the Linux APIs that Swift's Glibc module lacks. Quartet has no logic in C. */
#include <linux/magic.h>
#include <linux/prctl.h>
#include <malloc.h>
#include <pthread.h>
#include <stdint.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/statfs.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
/* GNU extensions, which the headers hide without _GNU_SOURCE; the declarations are those of glibc. */
extern int accept4(int descriptor, struct sockaddr *address, socklen_t *length, int flags);
extern int pthread_setname_np(pthread_t thread, const char *name);
extern int sync_file_range(int descriptor, int64_t offset, int64_t count, unsigned int flags);
/* Swift cannot import variadic functions. The kernel reads five arguments, so prctl(2) is declared with five. */
extern int prctl5(int option, unsigned long, unsigned long, unsigned long, unsigned long) __asm__("prctl");
#ifndef SYNC_FILE_RANGE_WRITE
#define SYNC_FILE_RANGE_WRITE 2
#endif
#endif

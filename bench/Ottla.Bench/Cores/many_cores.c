/* Lets a server run as if it had more cores than this machine, by slowing down its threads and its clocks alike.

   After a thread has used t of CPU time, it sleeps until SLOWDOWN * t have passed, and the process's clocks and timeouts run SLOWDOWN times slower.
   In its own time, each thread then runs at normal speed, and up to CORES of them do so at once. The load generator runs in real time.

       cc -O2 -shared -fPIC -o many_cores.so many_cores.c
       LD_PRELOAD=$PWD/many_cores.so MANY_CORES=16 MANY_CORES_CONTROL=FILE DOTNET_PROCESSOR_COUNT=16 ottla start ...

   FILE holds a struct control. The server starts and warms up at full speed, until the slowdown in that file is set. EmulatedMachine.cs does all this.

   It shows how many threads a design keeps busy. It cannot show contention for cache lines, memory bandwidth, NUMA, or a collector's pauses. A thread pays at its
   I/O calls, so a lock that is held during one seems longer than it is, and other locks seem free. Waking a thread seems nearly instant. Linux and glibc only. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

struct control {
    int64_t monotonic_ns, realtime_ns; /* when the slowdown began */
    int64_t slowdown;                  /* 0 until then; written last */
    int64_t work_ns;                   /* the CPU time that all processes have paid for */
};

enum { SECOND = 1000000000, SMALLEST_PAYMENT_NS = 8000 };
static struct control unmapped;
static volatile struct control *control = &unmapped;
static sem_t cores;
static __thread int64_t paid_until_ns __attribute__((tls_model("initial-exec")));

static void *next(void *handle, const char *name) {
    static void *(*real_dlsym)(void *, const char *);
    if (!real_dlsym) real_dlsym = dlvsym(RTLD_NEXT, "dlsym", "GLIBC_2.34");
    return real_dlsym(handle, name);
}
#define REAL(name) ({ static __typeof__(name) *f; if (!f) f = next(RTLD_NEXT, #name); f; })

__attribute__((constructor)) static void start(void) {
    const char *path = getenv("MANY_CORES_CONTROL"), *count = getenv("MANY_CORES");
    int fd = path && count ? open(path, O_RDWR | O_CLOEXEC) : -1;
    if (fd < 0) abort();
    control = mmap(0, sizeof *control, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    close(fd);
    sem_init(&cores, 0, atoi(count));
}

static int64_t ns_of(const struct timespec *t) { return t->tv_sec * (int64_t)SECOND + t->tv_nsec; }
static struct timespec spec_of(int64_t ns) { return (struct timespec){ns / SECOND, ns % SECOND}; }
static int64_t real_ns(clockid_t clock) { struct timespec t; REAL(clock_gettime)(clock, &t); return ns_of(&t); }

/* Occupies a core for as long as this thread's recent work would have taken at the slow speed. */
static void pay(void) {
    int64_t slowdown = control->slowdown;
    if (!slowdown) return;
    int saved = errno;
    int64_t now = real_ns(CLOCK_THREAD_CPUTIME_ID), work = now - paid_until_ns;
    if (!paid_until_ns) paid_until_ns = now;
    else if (work >= SMALLEST_PAYMENT_NS) {
        struct timespec left = spec_of(work * (slowdown - 1));
        while (sem_wait(&cores)) {}
        while (REAL(nanosleep)(&left, &left)) {}
        sem_post(&cores);
        __atomic_add_fetch(&control->work_ns, work, __ATOMIC_RELAXED);
        paid_until_ns = real_ns(CLOCK_THREAD_CPUTIME_ID);
    }
    errno = saved;
}

/* Clocks. A time later than 2001 is taken for the wall clock's, and an earlier one for the monotonic clock's. */
static int64_t origin_of(int64_t ns) { return ns > (int64_t)SECOND * SECOND ? control->realtime_ns : control->monotonic_ns; }

int clock_gettime(clockid_t clock, struct timespec *t) {
    int is_cpu = clock < 0 || clock == CLOCK_THREAD_CPUTIME_ID || clock == CLOCK_PROCESS_CPUTIME_ID;
    int64_t slowdown = control->slowdown;
    if (is_cpu || !slowdown) return REAL(clock_gettime)(clock, t);
    int64_t now = real_ns(clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE ? CLOCK_REALTIME : CLOCK_MONOTONIC);
    *t = spec_of(origin_of(now) + (now - origin_of(now)) / slowdown);
    return 0;
}

int gettimeofday(struct timeval *restrict value, void *restrict zone) {
    struct timespec t;
    clock_gettime(CLOCK_REALTIME, &t);
    *value = (struct timeval){t.tv_sec, t.tv_nsec / 1000};
    return 0;
}

/* Timeouts. Those of more than a day stay as they are. */
static int64_t longer(int64_t ns) { return control->slowdown && ns < 86400LL * SECOND ? ns * control->slowdown : ns; }
static int longer_ms(int ms) { return ms > 0 && ms < 3600000 ? longer(ms * 1000000LL) / 1000000 : ms; }
static struct timespec later(const struct timespec *t) {
    if (!control->slowdown || t->tv_sec > 4000000000LL) return *t;
    return spec_of(origin_of(ns_of(t)) + longer(ns_of(t) - origin_of(ns_of(t))));
}

int epoll_wait(int fd, struct epoll_event *events, int most, int ms) { pay(); return REAL(epoll_wait)(fd, events, most, longer_ms(ms)); }
int poll(struct pollfd *fds, nfds_t count, int ms) { return REAL(poll)(fds, count, longer_ms(ms)); }
int pthread_cond_timedwait(pthread_cond_t *c, pthread_mutex_t *m, const struct timespec *t) { struct timespec u = later(t); return REAL(pthread_cond_timedwait)(c, m, &u); }
int sem_timedwait(sem_t *s, const struct timespec *t) { struct timespec u = later(t); return REAL(sem_timedwait)(s, &u); }

int nanosleep(const struct timespec *t, struct timespec *left) {
    struct timespec u = spec_of(longer(ns_of(t)));
    while (REAL(nanosleep)(&u, &u) && errno == EINTR) {}
    return 0;
}

int clock_nanosleep(clockid_t clock, int flags, const struct timespec *t, struct timespec *left) {
    struct timespec u = later(t);
    return flags & TIMER_ABSTIME ? REAL(clock_nanosleep)(clock, flags, &u, left) : nanosleep(t, left);
}

/* I/O. Every argument of these calls fits a register, so one signature serves them all. A call is paid for before it returns. */
#define IO_CALLS(X) X(read) X(write) X(readv) X(writev) X(pread64) X(pwrite64) X(preadv64) X(pwritev64) X(recv) X(send) X(recvmsg) X(sendmsg) X(sendfile) X(sendfile64)
#define WRAP(name) \
    long paid_##name(long, long, long, long, long, long) __asm__(#name); \
    long paid_##name(long a, long b, long c, long d, long e, long f) { \
        static long (*real)(long, long, long, long, long, long); \
        if (!real) real = next(RTLD_NEXT, #name); \
        long result = real(a, b, c, d, e, f); \
        pay(); \
        return result; \
    }
IO_CALLS(WRAP)

/* .NET finds its own imports with dlsym on the C library, which would bypass this file. */
void *dlsym(void *restrict handle, const char *restrict name) {
#define OFFER(call) if (!strcmp(name, #call)) return paid_##call;
#define OFFER_OWN(call) if (!strcmp(name, #call)) return call;
    IO_CALLS(OFFER)
    OFFER_OWN(clock_gettime) OFFER_OWN(epoll_wait) OFFER_OWN(poll) OFFER_OWN(sem_timedwait) OFFER_OWN(nanosleep)
    return next(handle, name);
}

/*
 * A test program that waits for 50 ms at a time, and prints a line after each wait.
 *
 *     waits condition|sleep|timerfd|duration wall|monotonic
 *
 * With `duration`, it passes the length of the wait to the kernel. In all other ways of waiting, it passes a deadline.
 */
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

int main(int argc, char **argv) {
  if (argc != 3) return 64;
  int clock = strcmp(argv[2], "wall") == 0 ? CLOCK_REALTIME : CLOCK_MONOTONIC;
  int timer = timerfd_create(clock, 0);
  pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
  pthread_condattr_t attributes;
  pthread_cond_t condition;
  pthread_condattr_init(&attributes);
  pthread_condattr_setclock(&attributes, clock);
  pthread_cond_init(&condition, &attributes);
  pthread_mutex_lock(&mutex);
  for (;;) {
    struct timespec deadline, duration = {0, 50000000};
    clock_gettime(clock, &deadline);
    long nanoseconds = deadline.tv_nsec + duration.tv_nsec;
    deadline = (struct timespec){deadline.tv_sec + nanoseconds / 1000000000, nanoseconds % 1000000000};
    int failed;
    if (strcmp(argv[1], "condition") == 0) failed = pthread_cond_timedwait(&condition, &mutex, &deadline) == 0;
    else if (strcmp(argv[1], "sleep") == 0) failed = clock_nanosleep(clock, TIMER_ABSTIME, &deadline, 0);
    else if (strcmp(argv[1], "duration") == 0) failed = clock_nanosleep(clock, 0, &duration, 0);
    else {
      long long expirations;
      timerfd_settime(timer, TFD_TIMER_ABSTIME, &(struct itimerspec){.it_value = deadline}, 0);
      failed = read(timer, &expirations, sizeof expirations) < 0;
    }
    if (failed) return 1;
    puts("woke");
    fflush(stdout);
  }
}

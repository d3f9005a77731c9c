// job_control.h - lets a command that has a process group of its own use this process's terminal, as a shell would.
//
// The shell that started this process knows only its group. When the terminal stops the command, that group therefore
// stops too, and the command continues with it. Without a terminal, nothing here has any effect. Used by one thread at
// a time.
#pragma once

#include <sys/types.h>

namespace syzygy::cli {

class JobControl {
 public:
  JobControl();
  ~JobControl();
  JobControl(const JobControl&) = delete;
  JobControl& operator=(const JobControl&) = delete;

  [[nodiscard]] bool has_terminal() const { return terminal_ >= 0; }

  // The command leads `group`. An interactive one gets the terminal now, and any other when it first needs it.
  void started(pid_t group);
  // SIGTSTP was passed on. It has no effect on a command that has just stopped for the terminal.
  void suspension_forwarded() { suspends_ = true; }
  // Returns once the command has been continued, unless `signal` is not one of the terminal's.
  void command_stopped(int signal);
  // Takes the terminal back, if the command has it.
  void reclaim() const;
  // A process of this one's group has used the terminal from the background.
  void own_group_stopped() const;

 private:
  [[nodiscard]] bool is_foreground(pid_t group) const;
  void give_to(pid_t group) const;

  int terminal_ = -1;
  pid_t group_ = -1;
  bool uses_terminal_ = false;
  bool suspends_ = false;  // the command's next stop counts as one by SIGTSTP
};

}  // namespace syzygy::cli

# server.rb LIBRARY...: loads the libraries, and forks for each connection of client.py to the socket on standard input.
require "json"
require "socket"

def run_command(client)
  { $stdin => "r", $stdout => "w", $stderr => "w" }.each { |stream, mode| stream.reopen(client.recv_io(IO, mode)) }
  $stderr.sync = true
  directory, environment, arguments = JSON.parse(client.gets)
  Dir.chdir(directory)
  ENV.replace(environment)
  $0 = arguments.shift
  ARGV.replace(arguments)
  load File.expand_path($0)
end

ARGV.each { |library| require library }
GC.start
listener = UNIXServer.for_fd($stdin.fileno)
loop do
  Thread.new(listener.accept) do |client|
    _, status = Process.wait2(fork { run_command(client) })
    client.write(status.exitstatus || 1)
    client.close
  end
end
